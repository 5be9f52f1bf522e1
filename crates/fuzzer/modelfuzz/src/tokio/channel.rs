//! Typed messages and requests between async nodes.

use std::any::{Any, TypeId};
use std::collections::{BTreeMap, VecDeque};
use std::fmt::Debug;
use std::io;
use std::marker::PhantomData;
use std::sync::Arc;

use tokio::sync::{Notify, oneshot};

use super::Host;
use crate::{NodeId, Value};

trait Content: Any + Debug + Send {}
impl<T: Any + Debug + Send> Content for T {}

type CopyContent = fn(&dyn Any) -> Box<dyn Content>;

/// The caller, its restart count, and the request number.
type RequestId = (NodeId, u64, u64);

/// A typed message in flight.
pub(super) struct Envelope {
    purpose: Purpose,
    content: Box<dyn Content>,
}

/// The `TypeId` selects the mailbox.
#[derive(Clone, Copy)]
enum Purpose {
    Message(TypeId, Option<CopyContent>),
    Request(TypeId, RequestId),
    Response(RequestId),
}

/// The response that is sent when the server drops its [`Reply`].
#[derive(Debug)]
struct NoReply;

impl Envelope {
    pub fn can_duplicate(&self) -> bool {
        matches!(self.purpose, Purpose::Message(_, Some(_)))
    }

    pub fn describe(&self) -> Value {
        modelfuzz_simulator::from_debug(&self.content)
    }

    /// Returns whether the system sent this message, rather than the simulation.
    pub fn is_from_system(&self) -> bool {
        let content: &dyn Any = &*self.content;
        !content.is::<NoReply>()
    }

    fn open<T: Any>(self) -> Option<T> {
        let content: Box<dyn Any> = self.content;
        Some(*content.downcast().ok()?)
    }
}

impl Clone for Envelope {
    fn clone(&self) -> Envelope {
        let Purpose::Message(_, Some(copy)) = self.purpose else {
            unreachable!("the cluster asks before it duplicates a message");
        };
        Envelope {
            purpose: self.purpose,
            content: copy(&*self.content),
        }
    }
}

/// The typed messages of one node.
pub(super) struct Mailboxes {
    by_type: BTreeMap<TypeId, Mailbox>,
    last_request: RequestId,
    /// The server and response channel for each outstanding request.
    open_requests: BTreeMap<RequestId, (NodeId, oneshot::Sender<Envelope>)>,
    pub outbox: Vec<(NodeId, Envelope)>,
}

#[derive(Default)]
struct Mailbox {
    envelopes: VecDeque<(NodeId, Envelope)>,
    arrival: Arc<Notify>,
}

impl Mailboxes {
    pub fn new(id: NodeId, restarts: u64) -> Mailboxes {
        Mailboxes {
            by_type: BTreeMap::new(),
            last_request: (id, restarts, 0),
            open_requests: BTreeMap::new(),
            outbox: Vec::new(),
        }
    }

    pub fn receive(&mut self, from: NodeId, envelope: Envelope) {
        match envelope.purpose {
            Purpose::Message(mailbox, _) | Purpose::Request(mailbox, _) => {
                let mailbox = self.mailbox(mailbox);
                mailbox.envelopes.push_back((from, envelope));
                mailbox.arrival.notify_waiters();
            }
            Purpose::Response(id) => {
                if let Some((_, caller)) = self.open_requests.remove(&id) {
                    // The caller may have given up.
                    let _ = caller.send(envelope);
                }
            }
        }
    }

    /// Fails the request that a lost message belongs to. Returns whether it was this node's
    /// request.
    pub fn lose(&mut self, envelope: &Envelope) -> bool {
        match envelope.purpose {
            Purpose::Message(..) => false,
            Purpose::Request(_, id) | Purpose::Response(id) => {
                self.open_requests.remove(&id).is_some()
            }
        }
    }

    /// Fails all outstanding requests to a peer, and returns whether there were any.
    pub fn disconnect(&mut self, peer: NodeId) -> bool {
        let before = self.open_requests.len();
        self.open_requests.retain(|_, (server, _)| *server != peer);
        self.open_requests.len() < before
    }

    fn mailbox(&mut self, id: TypeId) -> &mut Mailbox {
        self.by_type.entry(id).or_default()
    }

    fn begin_request(&mut self, server: NodeId) -> (RequestId, oneshot::Receiver<Envelope>) {
        let (caller, response) = oneshot::channel();

        self.last_request.2 += 1;
        self.open_requests
            .insert(self.last_request, (server, caller));
        (self.last_request, response)
    }
}

impl Host {
    /// Returns the channel for messages of type `M`. Reports show their `Debug` output.
    pub fn channel<M: Any + Debug + Send>(&self) -> Channel<M> {
        Channel {
            host: self.clone(),
            copy: None,
            message_type: PhantomData,
        }
    }

    /// Returns the service with request type `Q` and response type `R`.
    pub fn service<Q: Any + Debug + Send, R: Any + Debug + Send>(&self) -> Service<Q, R> {
        Service {
            host: self.clone(),
            message_types: PhantomData,
        }
    }

    fn post(&self, to: NodeId, purpose: Purpose, content: Box<dyn Content>) {
        let envelope = Envelope { purpose, content };

        let mailboxes = &mut self.state().mailboxes;
        if to == self.id() {
            mailboxes.receive(to, envelope);
        } else {
            mailboxes.outbox.push((to, envelope));
        }
    }

    async fn next_envelope(&self, mailbox: TypeId) -> (NodeId, Envelope) {
        let arrival = Arc::clone(&self.state().mailboxes.mailbox(mailbox).arrival);

        loop {
            self.take_turn().await;
            let next = self
                .state()
                .mailboxes
                .mailbox(mailbox)
                .envelopes
                .pop_front();
            match next {
                Some(next) => return next,
                None => arrival.notified().await,
            }
        }
    }
}

/// A typed message channel that connects all nodes. The schedule may delay, reorder or drop its
/// messages.
///
/// ```
/// # async fn greet(host: modelfuzz::tokio::Host) {
/// let channel = host.channel::<String>();
/// let (sender, name) = channel.recv().await;
/// channel.send(sender, format!("hello, {name}")).await;
/// # }
/// ```
#[derive(Debug)]
pub struct Channel<M> {
    host: Host,
    copy: Option<CopyContent>,
    message_type: PhantomData<fn(M) -> M>,
}

impl<M: Any + Debug + Send> Channel<M> {
    /// Allows the schedule to duplicate messages sent through this channel.
    #[must_use]
    pub fn with_duplicates(mut self) -> Channel<M>
    where
        M: Clone,
    {
        self.copy = Some(|message| {
            let message: &M = message.downcast_ref().expect("this channel has sent it");
            Box::new(message.clone())
        });
        self
    }

    /// Sends a message. The schedule may let other tasks run first.
    pub async fn send(&self, to: NodeId, message: M) {
        self.host.take_turn().await;
        self.send_now(to, message);
    }

    /// Sends a message from synchronous code.
    pub fn send_now(&self, to: NodeId, message: M) {
        let purpose = Purpose::Message(TypeId::of::<Self>(), self.copy);
        self.host.post(to, purpose, Box::new(message));
    }

    /// Waits for a message, and returns it with its sender. This method is cancel safe.
    pub async fn recv(&self) -> (NodeId, M) {
        let (from, envelope) = self.host.next_envelope(TypeId::of::<Self>()).await;
        (from, envelope.open().expect("a mailbox has one type"))
    }
}

// Deriving this would add an `M: Clone` bound.
impl<M> Clone for Channel<M> {
    fn clone(&self) -> Channel<M> {
        Channel {
            host: self.host.clone(),
            ..*self
        }
    }
}

/// A gRPC-style request/response service that connects all nodes. Requests are delivered at most
/// once.
///
/// ```
/// # async fn double(host: modelfuzz::tokio::Host) -> std::io::Result<()> {
/// let service = host.service::<u32, u32>();
///
/// // On the server:
/// let (number, reply) = service.accept().await;
/// reply.send(2 * number);
///
/// // On the client:
/// assert_eq!(service.call(modelfuzz::NodeId(0), 21).await?, 42);
/// # Ok(())
/// # }
/// ```
#[derive(Debug)]
pub struct Service<Q, R> {
    host: Host,
    message_types: PhantomData<fn(Q) -> R>,
}

impl<Q: Any + Debug + Send, R: Any + Debug + Send> Service<Q, R> {
    /// Sends a request, and waits for its response.
    ///
    /// # Errors
    ///
    /// Fails if the request or response is lost, the server restarts, or the server drops its
    /// [`Reply`]. The request may still have taken effect.
    pub async fn call(&self, to: NodeId, request: Q) -> io::Result<R> {
        self.host.take_turn().await;
        if to.0 >= self.host.options().nodes {
            return Err(io::ErrorKind::HostUnreachable.into());
        }

        let (id, response) = self.host.state().mailboxes.begin_request(to);
        let purpose = Purpose::Request(TypeId::of::<Self>(), id);
        self.host.post(to, purpose, Box::new(request));

        let response = response.await.ok().and_then(Envelope::open);
        response.ok_or(io::ErrorKind::ConnectionReset.into())
    }

    /// Waits for a request. This method is cancel safe.
    pub async fn accept(&self) -> (Q, Reply<R>) {
        let (caller, envelope) = self.host.next_envelope(TypeId::of::<Self>()).await;
        let Purpose::Request(_, id) = envelope.purpose else {
            unreachable!("the mailbox of a service has only requests");
        };

        let reply = Reply {
            host: self.host.clone(),
            caller,
            unanswered: Some(id),
            response_type: PhantomData,
        };
        (envelope.open().expect("a mailbox has one type"), reply)
    }
}

impl<Q, R> Clone for Service<Q, R> {
    fn clone(&self) -> Service<Q, R> {
        Service {
            host: self.host.clone(),
            message_types: PhantomData,
        }
    }
}

/// A handle for responding to one request.
#[derive(Debug)]
pub struct Reply<R> {
    host: Host,
    caller: NodeId,
    unanswered: Option<RequestId>,
    response_type: PhantomData<fn(R)>,
}

impl<R> Reply<R> {
    /// Returns the node that sent the request.
    pub fn caller(&self) -> NodeId {
        self.caller
    }

    /// Sends the response to the caller.
    pub fn send(mut self, response: R)
    where
        R: Any + Debug + Send,
    {
        self.answer(Box::new(response));
    }

    fn answer(&mut self, content: Box<dyn Content>) {
        if let Some(id) = self.unanswered.take() {
            self.host.post(self.caller, Purpose::Response(id), content);
        }
    }
}

impl<R> Drop for Reply<R> {
    fn drop(&mut self) {
        self.answer(Box::new(NoReply));
    }
}
