// SPDX-License-Identifier: Apache-2.0
using static Swarm.Guest.LibC;

namespace Swarm.Guest;

/// <summary>Relays TCP connections to and from the container's loopback interface.</summary>
internal static class Tunnel
{
    private const int StreamSocket = 1;

    // A connection pool can keep a socket long after the server has closed it, which would use up the sandbox's connections.
    private static readonly TimeSpan ProxyLinger = TimeSpan.FromSeconds(30);

    public static Descriptor Listen(int port)
    {
        const int backlog = 1024;
        byte[] address = GetAddress(port, isV6: false);
        var listener = new Descriptor(Check(socket(address[0], StreamSocket | O_NONBLOCK | O_CLOEXEC, 0), "create a socket"));
        Check(bind(listener.Fd, address, address.Length), "open the proxy port");
        Check(listen(listener.Fd, backlog), "open the proxy port");
        return listener;
    }

    public static IEnumerable<Pause> Accept(Descriptor listener, Channel channel)
    {
        Descriptor? accepted;
        while ((accepted = listener.Accept()) is null)
        {
            yield return default;
        }

        using Descriptor program = accepted;
        DisableDelay(program);
        channel.Send(FrameKind.Accepted);
        foreach (Pause pause in Relay(program, channel, ProxyLinger))
        {
            yield return pause;
        }
    }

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
                foreach (Pause pause in Relay(server, channel, linger: null))
                {
                    yield return pause;
                }

                yield break;
            }
        }

        throw new GuestException(GuestError.FailedPrecondition, $"nothing is listening on port {port} in the container");
    }

    // The linger time limits how long the socket stays open after the node has finished sending.
    private static IEnumerable<Pause> Relay(Descriptor server, Channel channel, TimeSpan? linger)
    {
        const int shutdownWrites = 1;
        ReadOnlyMemory<byte> pending = default;
        bool isReading = true;
        bool isWriting = true;
        TimeSpan? closeAt = null;
        while (isReading || isWriting)
        {
            if (pending.IsEmpty && channel.TryTake(out (FrameKind Kind, byte[] Payload) frame))
            {
                pending = frame.Payload;
                isWriting = frame.Kind != FrameKind.End;
                if (!isWriting)
                {
                    _ = shutdown(server.Fd, shutdownWrites);
                    closeAt ??= EventLoop.Now + linger;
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

            if (closeAt is { } time && EventLoop.IsDue(time))
            {
                yield break;
            }

            yield return default;
        }
    }

    private static byte[] GetAddress(int port, bool isV6) =>
        isV6
            ? [10, 0, (byte)(port >> 8), (byte)port, .. new byte[19], 1, .. new byte[4]]
            : [2, 0, (byte)(port >> 8), (byte)port, 127, 0, 0, 1, .. new byte[8]];

    private static unsafe void DisableDelay(Descriptor connection)
    {
        const int tcp = 6;
        const int noDelay = 1;
        int enabled = 1;
        _ = setsockopt(connection.Fd, tcp, noDelay, &enabled, sizeof(int));
    }

    private static Descriptor? BeginConnect(int port, bool isV6)
    {
        byte[] address = GetAddress(port, isV6);
        int fd = socket(address[0], StreamSocket | O_NONBLOCK | O_CLOEXEC, 0);
        if (fd < 0 && isV6)
        {
            return null;
        }

        var server = new Descriptor(Check(fd, "create a socket"));
        DisableDelay(server);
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
