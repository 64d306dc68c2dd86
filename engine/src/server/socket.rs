//! A client's socket: plain, or with TLS around it. Its halves can be used at the same time.

use tokio::io::{ReadHalf, WriteHalf};
use tokio::net::TcpStream;
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio_rustls::server::TlsStream;
use tokio_util::either::Either;

type Secured = Box<TlsStream<TcpStream>>;

/// A socket that is not split.
pub(super) type Socket = Either<TcpStream, Secured>;
/// The half that is read.
pub(super) type Reader = Either<OwnedReadHalf, ReadHalf<Secured>>;
/// The half that is written. TLS keeps what it cannot send at once: it has to be flushed.
pub(super) type Writer = Either<OwnedWriteHalf, WriteHalf<Secured>>;

/// Splits a socket into its halves.
pub(super) fn split(socket: Socket) -> (Reader, Writer) {
    match socket {
        Either::Left(plain) => {
            let (read, write) = plain.into_split();
            (Either::Left(read), Either::Left(write))
        }
        Either::Right(secured) => {
            let (read, write) = tokio::io::split(secured);
            (Either::Right(read), Either::Right(write))
        }
    }
}
