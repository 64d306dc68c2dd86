//! A client's socket: plain, or with TLS around it, or a stream of the simulator. Its halves can be used at the same time.

use tokio::io::{ReadHalf, WriteHalf};
use tokio::net::TcpStream;
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio_util::either::Either;

/// Any other than a plain socket, whose halves need no lock.
type BoxedByteStream = Box<dyn quorate_pgclient::ByteStream>;

/// A socket that is not split.
pub(super) type Socket = Either<TcpStream, BoxedByteStream>;
/// The half that is read.
pub(super) type SocketReader = Either<OwnedReadHalf, ReadHalf<BoxedByteStream>>;
/// The half that is written. TLS keeps what it cannot send at once: it has to be flushed.
pub(super) type SocketWriter = Either<OwnedWriteHalf, WriteHalf<BoxedByteStream>>;

/// Splits a socket into its halves.
pub(super) fn split(socket: Socket) -> (SocketReader, SocketWriter) {
    match socket {
        Either::Left(plain) => {
            let (read, write) = plain.into_split();
            (Either::Left(read), Either::Left(write))
        }
        Either::Right(layered) => {
            let (read, write) = tokio::io::split(layered);
            (Either::Right(read), Either::Right(write))
        }
    }
}
