// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>Takes over an engine's socket and drops the responses to start requests, so containers start without confirmation.</summary>
internal sealed class StartResponseFilter : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly Socket _listener = CreateSocket();
    private readonly string _path;
    private readonly Task _accepting;

    public StartResponseFilter(PrivateEngine engine)
    {
        _path = engine.Endpoint.LocalPath;
        File.Move(_path, EnginePath);
        _listener.Bind(new UnixDomainSocketEndPoint(_path));
        _listener.Listen();
        _accepting = AcceptAsync();
    }

    private string EnginePath => $"{_path}.real";

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _accepting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _listener.Dispose();
        _stop.Dispose();
        File.Move(EnginePath, _path, overwrite: true);
    }

    private static Socket CreateSocket() => new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);

    private async Task AcceptAsync()
    {
        while (true)
        {
            _ = ForwardAsync(await _listener.AcceptAsync(_stop.Token), _stop.Token);
        }
    }

    private async Task ForwardAsync(Socket accepted, CancellationToken stop)
    {
        using Socket client = accepted;
        using Socket engine = CreateSocket();
        await engine.ConnectAsync(new UnixDomainSocketEndPoint(EnginePath), stop);
        bool isStart = false;
        Task copying = Task.WhenAll(CopyAsync(client, engine), CopyAsync(engine, client));
        await copying.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        async Task CopyAsync(Socket from, Socket to)
        {
            byte[] buffer = new byte[64 << 10];
            while (await from.ReceiveAsync(buffer, stop) is > 0 and int length)
            {
                isStart |= from == client && buffer.AsSpan(0, length).IndexOf("/start"u8) >= 0;
                if (from == client || !isStart)
                {
                    await to.SendAsync(buffer.AsMemory(0, length), stop);
                }
            }

            if (from == client || !isStart)
            {
                to.Shutdown(SocketShutdown.Send);
            }
        }
    }
}
