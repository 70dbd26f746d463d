// SPDX-License-Identifier: Apache-2.0
using static Swarm.Guest.LibC;

namespace Swarm.Guest;

/// <summary>Relays a TCP connection to the container's loopback interface.</summary>
internal static class Tunnel
{
    public static IEnumerable<Pause> Serve(int port, Channel channel)
    {
        foreach (bool isV6 in (bool[])[false, true])
        {
            using Descriptor? server = BeginConnect(port, isV6);
            while (server?.IsWritable() == false)
            {
                yield return default;
            }

            if (server is not null && IsConnected(server))
            {
                channel.Send(FrameKind.Accepted);
                foreach (Pause pause in Relay(server, channel))
                {
                    yield return pause;
                }

                yield break;
            }
        }

        throw new GuestException(GuestError.FailedPrecondition, $"nothing is listening on port {port} in the container");
    }

    private static IEnumerable<Pause> Relay(Descriptor server, Channel channel)
    {
        const int shutdownWrites = 1;
        ReadOnlyMemory<byte> pending = default;
        bool isReading = true;
        bool isWriting = true;
        while (isReading || isWriting)
        {
            if (pending.IsEmpty && channel.TryTake(out (FrameKind Kind, byte[] Payload) frame))
            {
                pending = frame.Payload;
                isWriting = frame.Kind != FrameKind.End;
                if (!isWriting)
                {
                    _ = shutdown(server.Fd, shutdownWrites);
                }
            }

            // A server may respond and close without reading the whole request, so a failed write only discards the data.
            if (!pending.IsEmpty && server.Write(pending.Span) is >= 0 and int written)
            {
                pending = written > 0 ? pending[written..] : default;
            }

            if (isReading && channel.CanSend && server.Read(Session.Buffer) is >= 0 and int count)
            {
                isReading = count > 0;
                if (isReading || server.Error == 0)
                {
                    channel.Send(isReading ? FrameKind.Data : FrameKind.End, Session.Buffer.AsMemory(0, count));
                }
            }

            if (!isReading && server.Error != 0)
            {
                throw GuestException.FromErrno("relay the connection", server.Error);
            }

            yield return default;
        }
    }

    private static unsafe Descriptor? BeginConnect(int port, bool isV6)
    {
        const int stream = 1;
        const int tcp = 6;
        const int noDelay = 1;
        byte[] address = isV6
            ? [10, 0, (byte)(port >> 8), (byte)port, .. new byte[19], 1, .. new byte[4]]
            : [2, 0, (byte)(port >> 8), (byte)port, 127, 0, 0, 1, .. new byte[8]];
        int fd = socket(address[0], stream | O_NONBLOCK | O_CLOEXEC, 0);
        if (fd < 0 && isV6)
        {
            return null;
        }

        var server = new Descriptor(Check(fd, "create a socket"));
        int enabled = 1;
        _ = setsockopt(fd, tcp, noDelay, &enabled, sizeof(int));
        if (connect(fd, address, address.Length) < 0 && Errno != EINPROGRESS)
        {
            server.Dispose();
            return null;
        }

        server.WaitUntilWritable();
        return server;
    }

    private static unsafe bool IsConnected(Descriptor server)
    {
        const int socketLevel = 1;
        const int pendingError = 4;
        int error = 0;
        int length = sizeof(int);
        return getsockopt(server.Fd, socketLevel, pendingError, &error, &length) == 0 && error == 0;
    }
}
