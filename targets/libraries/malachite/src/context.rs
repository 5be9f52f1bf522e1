//! The smallest `Context` for Malachite: one height, equal voting power and no cryptography.

use std::convert::Infallible;
use std::fmt;

use malachite_types as types;
use types::{LinearTimeouts, NilOrVal, Round, SignedExtension, VoteType};

/// The only height.
pub const HEIGHT: Id = Id(1);

/// The number of validators.
pub const VALIDATORS: u8 = 4;

/// Selects the types of this module.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Chain;

/// Serves as an address, a validator, a height, a value and a value's ID.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Id(pub u8);

/// All validators, by address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Validators;

static ADDRESSES: [Id; VALIDATORS as usize] = [Id(0), Id(1), Id(2), Id(3)];

/// A proposal, and the round in which its value had a polka.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Proposal {
    pub src: Id,
    pub round: Round,
    pub value: Id,
    pub pol_round: Round,
}

/// A prevote or a precommit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Vote {
    pub kind: VoteType,
    pub src: Id,
    pub round: Round,
    pub value: NilOrVal<Id>,
}

/// Returns the proposer of a round. The turn of n4 comes second, when the others may hold locks.
pub fn proposer(round: Round) -> &'static Id {
    &ADDRESSES[(round.as_i64() + 2) as usize % ADDRESSES.len()]
}

impl fmt::Display for Id {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl types::Address for Id {}

impl types::Value for Id {
    type Id = Id;

    fn id(&self) -> Id {
        *self
    }
}

impl types::Height for Id {
    const ZERO: Id = Id(0);
    const INITIAL: Id = HEIGHT;

    fn increment_by(&self, n: u64) -> Id {
        Id(self.0 + n as u8)
    }

    fn decrement_by(&self, n: u64) -> Option<Id> {
        self.0.checked_sub(n as u8).map(Id)
    }

    fn as_u64(&self) -> u64 {
        self.0.into()
    }
}

impl types::ProposalPart<Chain> for Id {
    fn is_first(&self) -> bool {
        true
    }

    fn is_last(&self) -> bool {
        true
    }
}

impl types::Validator<Chain> for Id {
    fn address(&self) -> &Id {
        self
    }

    fn public_key(&self) -> &() {
        &()
    }

    fn voting_power(&self) -> u64 {
        1
    }
}

impl types::ValidatorSet<Chain> for Validators {
    fn count(&self) -> usize {
        ADDRESSES.len()
    }

    fn total_voting_power(&self) -> u64 {
        VALIDATORS.into()
    }

    fn get_by_address(&self, address: &Id) -> Option<&Id> {
        ADDRESSES.get(usize::from(address.0))
    }

    fn get_by_index(&self, index: usize) -> Option<&Id> {
        ADDRESSES.get(index)
    }
}

impl types::SigningScheme for Chain {
    type DecodingError = Infallible;
    type Signature = ();
    type PublicKey = ();
    type PrivateKey = ();

    fn decode_signature(_: &[u8]) -> Result<(), Infallible> {
        Ok(())
    }

    fn encode_signature((): &()) -> Vec<u8> {
        Vec::new()
    }

    fn decode_public_key(_: &[u8]) -> Result<(), Infallible> {
        Ok(())
    }

    fn encode_public_key((): &()) -> Vec<u8> {
        Vec::new()
    }
}

impl types::Proposal<Chain> for Proposal {
    fn height(&self) -> Id {
        HEIGHT
    }

    fn round(&self) -> Round {
        self.round
    }

    fn value(&self) -> &Id {
        &self.value
    }

    fn take_value(self) -> Id {
        self.value
    }

    fn pol_round(&self) -> Round {
        self.pol_round
    }

    fn validator_address(&self) -> &Id {
        &self.src
    }
}

impl types::Vote<Chain> for Vote {
    fn height(&self) -> Id {
        HEIGHT
    }

    fn round(&self) -> Round {
        self.round
    }

    fn value(&self) -> &NilOrVal<Id> {
        &self.value
    }

    fn take_value(self) -> NilOrVal<Id> {
        self.value
    }

    fn vote_type(&self) -> VoteType {
        self.kind
    }

    fn validator_address(&self) -> &Id {
        &self.src
    }

    fn extension(&self) -> Option<&SignedExtension<Chain>> {
        None
    }

    fn take_extension(&mut self) -> Option<SignedExtension<Chain>> {
        None
    }

    fn extend(self, _: SignedExtension<Chain>) -> Vote {
        self
    }
}

impl types::Context for Chain {
    type Address = Id;
    type Height = Id;
    type ProposalPart = Id;
    type Proposal = Proposal;
    type Validator = Id;
    type ValidatorSet = Validators;
    type Timeouts = LinearTimeouts;
    type Value = Id;
    type Vote = Vote;
    type Extension = ();
    type SigningScheme = Chain;

    fn select_proposer<'a>(&self, _: &'a Validators, _: Id, round: Round) -> &'a Id {
        proposer(round)
    }

    fn new_proposal(&self, _: Id, round: Round, value: Id, pol_round: Round, src: Id) -> Proposal {
        Proposal {
            src,
            round,
            value,
            pol_round,
        }
    }

    fn new_prevote(&self, _: Id, round: Round, value: NilOrVal<Id>, src: Id) -> Vote {
        let kind = VoteType::Prevote;
        Vote {
            kind,
            src,
            round,
            value,
        }
    }

    fn new_precommit(&self, _: Id, round: Round, value: NilOrVal<Id>, src: Id) -> Vote {
        let kind = VoteType::Precommit;
        Vote {
            kind,
            src,
            round,
            value,
        }
    }
}
