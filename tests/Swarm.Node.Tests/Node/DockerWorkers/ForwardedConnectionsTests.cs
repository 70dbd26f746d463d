// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Text;
using Swarm.Manager;

namespace Swarm.Hosting.Tests.Introductions;

/// <summary>Forwards real connections between several loopback addresses. macOS has only one such address.</summary>
[Needs(TestMachine.Linux)]
public sealed class ForwardedConnectionsTests : IAsyncDisposable
{
    private static readonly IPAddress Manager = IPAddress.Loopback;
    private static readonly IPAddress First = IPAddress.Parse("127.0.0.2");
    private static readonly IPAddress Second = IPAddress.Parse("127.0.0.3");
    private readonly WorkerIntroductionOptions _options = new()
    {
        Port = TestPorts.Take(),
        MaxDuration = TestLimits.Hang,
        ConnectTimeout = TestLimits.Hang,
    };
    private readonly CancellationTokenSource _stopping = new();
    private readonly TcpListener _listener;
    private readonly ForwardedConnections _connections;
    private readonly Task _accepting;
    private IReadOnlyList<IPAddress>? _candidates = [Second];
    private int _open;

    public ForwardedConnectionsTests()
    {
        _listener = new TcpListener(Manager, _options.Port);
        _listener.Start();
        _connections = new ForwardedConnections(_options, Open, Close, _stopping.Token);
        _accepting = _connections.AcceptAsync(_listener);
    }

    // Cancels a call that hangs.
    private static CancellationToken Cancel => new CancellationTokenSource(TestLimits.Hang).Token;

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        _listener.Dispose();
        await _accepting;
        await _connections.WaitAsync();
        _stopping.Dispose();
        Assert.Equal(0, _open);
    }

    [Fact]
    public async Task Worker_ExchangesDataWithAnother()
    {
        using TcpListener second = Listen(Second);
        using Socket caller = await ConnectAsync();
        await caller.SendAsync("state of the first"u8.ToArray(), Cancel);
        using Socket received = await second.AcceptSocketAsync(Cancel);

        Assert.Equal("state of the first", await ReadAsync(received, 18));
        await received.SendAsync("state of the second"u8.ToArray(), Cancel);
        received.Dispose();

        Assert.Equal("state of the second", await ReadToEndAsync(caller));
    }

    [Fact]
    public async Task FirstCandidateDoesNotListen_TheNextGetsTheConnection()
    {
        _candidates = [IPAddress.Parse("127.0.0.4"), Second];
        using TcpListener second = Listen(Second);
        using Socket caller = await ConnectAsync();
        await caller.SendAsync("x"u8.ToArray(), Cancel);

        using Socket received = await second.AcceptSocketAsync(Cancel);
        Assert.Equal("x", await ReadAsync(received, 1));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task CallerIsRejected_OrNobodyListens_ConnectionIsReset(bool isKnown)
    {
        _candidates = isKnown ? [Second] : null;

        // The reset can arrive before the connect call returns, in which case that call fails.
        SocketException e = await Assert.ThrowsAsync<SocketException>(async () =>
        {
            using Socket caller = await ConnectAsync();
            await caller.ReceiveAsync(new byte[1], Cancel);
        });

        Assert.Equal(SocketError.ConnectionReset, e.SocketErrorCode);
    }

    [Fact]
    public async Task TooManyBytes_ConnectionIsReset()
    {
        _options.MaxBytes = 64 * 1024;
        using TcpListener second = Listen(Second);
        using Socket caller = await ConnectAsync();
        using Socket received = await second.AcceptSocketAsync(Cancel);
        byte[] some = new byte[16 * 1024];

        await Assert.ThrowsAsync<SocketException>(async () =>
        {
            while (true)
            {
                await caller.SendAsync(some, Cancel);
            }
        });
    }

    private static async Task<string> ReadAsync(Socket socket, int length)
    {
        byte[] bytes = new byte[length];
        await using var stream = new NetworkStream(socket);
        await stream.ReadExactlyAsync(bytes, Cancel);
        return Encoding.UTF8.GetString(bytes);
    }

    private static async Task<string> ReadToEndAsync(Socket socket)
    {
        using var reader = new StreamReader(new NetworkStream(socket));
        return await reader.ReadToEndAsync(Cancel);
    }

    private TcpListener Listen(IPAddress address)
    {
        var listener = new TcpListener(address, _options.Port);
        listener.Start();
        return listener;
    }

    private async Task<Socket> ConnectAsync()
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(First, 0));
        await socket.ConnectAsync(new IPEndPoint(Manager, _options.Port), Cancel);
        return socket;
    }

    private Task<IReadOnlyList<IPAddress>?> Open(IPAddress caller, CancellationToken cancellationToken)
    {
        Assert.Equal(First, caller);
        if (_candidates is not null)
        {
            Interlocked.Increment(ref _open);
        }

        return Task.FromResult(_candidates);
    }

    private Task Close(IPAddress caller)
    {
        Interlocked.Decrement(ref _open);
        return Task.CompletedTask;
    }
}
