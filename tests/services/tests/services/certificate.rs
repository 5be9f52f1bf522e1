//! Self-signed certificates for the host n1.

use rcgen::{CertificateParams, KeyPair, date_time_ymd};
use tokio_rustls::rustls::RootCertStore;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};

pub struct Certificate {
    der: CertificateDer<'static>,
    key: PrivateKeyDer<'static>,
}

impl Certificate {
    /// Returns a certificate that is valid from the start of a year until 2040.
    pub fn valid_from(year: i32) -> Certificate {
        let mut parameters = CertificateParams::new(["n1".to_owned()]).unwrap();
        parameters.not_before = date_time_ymd(year, 1, 1);
        parameters.not_after = date_time_ymd(2040, 1, 1);

        // The key is random. Ed25519's signatures have a fixed length, so the messages do too.
        let key = KeyPair::generate_for(&rcgen::PKCS_ED25519).unwrap();
        Certificate {
            der: parameters.self_signed(&key).unwrap().into(),
            key: key.into(),
        }
    }

    pub fn chain(&self) -> Vec<CertificateDer<'static>> {
        vec![self.der.clone()]
    }

    pub fn key(&self) -> PrivateKeyDer<'static> {
        self.key.clone_key()
    }

    /// Returns the roots of a client that trusts only this certificate.
    pub fn roots(&self) -> RootCertStore {
        let mut roots = RootCertStore::empty();
        roots.add(self.der.clone()).unwrap();
        roots
    }
}
