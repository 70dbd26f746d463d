// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Networking;

namespace Swarm.Agent.Networking;

/// <summary>
/// Provides socket I/O and encryption for a <see cref="GossipMachine"/>. Except for the constructor and <see cref="DisposeAsync"/>, members
/// must be called on its mailbox.
/// </summary>
internal sealed class GossipTransport : IAsyncDisposable
{
    private const int MaxWaitingPackets = 10_000;

    // Docker Engines send at most 20 MiB.
    private const int MaxStreamBytes = 24 * 1024 * 1024;
    private static readonly TimeSpan StreamTimeout = TimeSpan.FromSeconds(10);

    private readonly DockerGossipOptions _options;
    private readonly Mailbox _mailbox;
    private readonly Action<GossipOutput> _report;
    private readonly NetworkNamespace? _machine;
    private readonly Socket _udp;
    private readonly IPEndPoint _any;
    private readonly TcpListener _tcp;
    private readonly MailboxTimer _timer;
    private readonly DateTimeOffset _start;
    private readonly long _startStamp;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Task _receiving;
    private readonly Task _accepting;
    private GossipCipher _cipher;
    private int _waitingPackets;
    private int _connections;

    /// <summary>Opens the ports. Start the state machine to join the group.</summary>
    /// <param name="options">The port and connection limit.</param>
    /// <param name="mailbox">The mailbox that runs the state machine.</param>
    /// <param name="member">The gossip state machine.</param>
    /// <param name="cipher">The cipher, which this instance takes ownership of.</param>
    /// <param name="report">Called on the mailbox for outputs that involve no socket I/O.</param>
    /// <param name="machine">The network namespace for the sockets, or null for the calling thread's. The caller retains ownership.</param>
    /// <exception cref="SocketException">A port is in use.</exception>
    public GossipTransport(
        DockerGossipOptions options,
        Mailbox mailbox,
        GossipMachine member,
        GossipCipher cipher,
        Action<GossipOutput> report,
        NetworkNamespace? machine = null
    )
    {
        _options = options;
        _mailbox = mailbox;
        Machine = member;
        _cipher = cipher;
        _report = report;
        _machine = machine;
        _start = mailbox.Time.GetUtcNow();
        _startStamp = mailbox.Time.GetTimestamp();
        _any = new IPEndPoint(Socket.OSSupportsIPv6 ? IPAddress.IPv6Any : IPAddress.Any, options.Port);
        (_tcp, _udp) = InMachine(() => Open(_any));
        _timer = new MailboxTimer(mailbox, () => Now, OnTimer);
        _receiving = Task.Run(ReceiveAsync);
        _accepting = Task.Run(AcceptAsync);
    }

    /// <summary>The state machine. Use it only on the mailbox, and call <see cref="Execute"/> afterward.</summary>
    public GossipMachine Machine { get; }

    /// <summary>The monotonic time to pass to the state machine.</summary>
    public DateTimeOffset Now => _start + _mailbox.Time.GetElapsedTime(_startStamp);

    /// <summary>Runs a state machine operation on the mailbox and executes the resulting outputs.</summary>
    public Task<T> RunAsync<T>(Func<GossipMachine, T> work) =>
        _mailbox.InvokeAsync(() =>
        {
            T result = work(Machine);
            Execute();
            return result;
        });

    /// <summary>Replaces the cipher, taking ownership of the new one.</summary>
    public void SetCipher(GossipCipher cipher)
    {
        _cipher.Dispose();
        _cipher = cipher;
    }

    /// <summary>Executes pending outputs. Call this after every direct call to the state machine.</summary>
    public void Execute()
    {
        foreach (GossipOutput output in Machine.TakeOutputs())
        {
            switch (output)
            {
                case GossipOutput.SendPacket send:
                    Send(send.To, _cipher.EncryptPacket(send.Message.Span, CreateNonce()));
                    break;
                case GossipOutput.Connect connect:
                    byte[] message = _cipher.EncryptStream(connect.Message.Span, CreateNonce());
                    _mailbox.Observe(Task.Run(() => ConnectAsync(connect, message)));
                    break;
                default:
                    _report(output);
                    break;
            }
        }

        _timer.Set(Machine.NextTimer);
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        _tcp.Dispose();
        _udp.Dispose();
        await _receiving;
        await _accepting;
        await _mailbox.InvokeAsync(() =>
        {
            _timer.Stop();
            _cipher.Dispose();
            return true;
        });
    }

    private static (TcpListener Tcp, Socket Udp) Open(IPEndPoint any)
    {
        var tcp = TcpListener.Create(any.Port);
        var udp = new Socket(any.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
        try
        {
            if (any.AddressFamily == AddressFamily.InterNetworkV6)
            {
                udp.DualMode = true;
            }

            tcp.Start();
            udp.Bind(any);
            return (tcp, udp);
        }
        catch
        {
            tcp.Dispose();
            udp.Dispose();
            throw;
        }
    }

    private static byte[] CreateNonce() => RandomNumberGenerator.GetBytes(GossipCipher.NonceBytes);

    private static IPEndPoint Normalize(IPEndPoint address) =>
        address.Address.IsIPv4MappedToIPv6 ? new IPEndPoint(address.Address.MapToIPv4(), address.Port) : address;

    private T InMachine<T>(Func<T> create) => _machine is { } machine ? machine.Run(create) : create();

    private void OnTimer() =>
        Post(() =>
        {
            Machine.OnTimer(Now);
            Execute();
        });

    private void Post(Action work) =>
        _mailbox.Post(() =>
        {
            if (!_stopping.IsCancellationRequested)
            {
                work();
            }
        });

    private void Send(IPEndPoint to, byte[] packet)
    {
        try
        {
            _udp.SendTo(packet, _udp.AddressFamily == AddressFamily.InterNetworkV6 ? new IPEndPoint(to.Address.MapToIPv6(), to.Port) : to);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The protocol tolerates packet loss, and probes detect unreachable members.
        }
    }

    private async Task ReceiveAsync()
    {
        byte[] buffer = new byte[65_536];
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                SocketReceiveFromResult result = await _udp.ReceiveFromAsync(buffer.AsMemory(), SocketFlags.None, _any, _stopping.Token);
                if (Volatile.Read(ref _waitingPackets) < MaxWaitingPackets)
                {
                    Interlocked.Increment(ref _waitingPackets);
                    byte[] packet = buffer[..result.ReceivedBytes];
                    IPEndPoint from = Normalize((IPEndPoint)result.RemoteEndPoint);
                    _mailbox.Post(() => OnPacket(packet, from));
                }
            }
            catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
            {
                return;
            }
            catch (SocketException)
            {
                // An earlier packet could not be delivered.
            }
        }
    }

    private void OnPacket(byte[] packet, IPEndPoint from)
    {
        Interlocked.Decrement(ref _waitingPackets);
        if (!_stopping.IsCancellationRequested && _cipher.DecryptPacket(packet) is { } message)
        {
            Machine.OnPacket(message, from, Now);
            Execute();
        }
    }

    private async Task AcceptAsync()
    {
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                Socket socket = await _tcp.AcceptSocketAsync(_stopping.Token);
                if (Interlocked.Increment(ref _connections) > _options.MaxConnections)
                {
                    Interlocked.Decrement(ref _connections);
                    socket.Dispose();
                    continue;
                }

                _mailbox.Observe(Task.Run(() => ServeAsync(socket)));
            }
            catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException or InvalidOperationException)
            {
                return;
            }
            catch (SocketException)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(100), _mailbox.Time);
            }
        }
    }

    private async Task ServeAsync(Socket socket)
    {
        using Socket owned = socket;
        try
        {
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
            limit.CancelAfter(StreamTimeout);
            await using var stream = new NetworkStream(socket, ownsSocket: false);
            if (await ReadAsync(stream, limit.Token) is not { } received)
            {
                return;
            }

            byte[]? response = await _mailbox.InvokeAsync(() => Process(received.Header, received.Content));
            if (response is not null)
            {
                await stream.WriteAsync(response, limit.Token);
            }
        }
        catch (Exception e) when (e is IOException or SocketException or OperationCanceledException or ObjectDisposedException)
        {
            // The peer will retry or sync with another member.
        }
        finally
        {
            Interlocked.Decrement(ref _connections);
        }
    }

    private byte[]? Process(byte[] header, byte[] content)
    {
        if (_stopping.IsCancellationRequested || _cipher.DecryptStream(header, content) is not { } message)
        {
            return null;
        }

        ReadOnlyMemory<byte>? response = Machine.OnStream(message, Now);
        Execute();
        return response is { } some ? _cipher.EncryptStream(some.Span, CreateNonce()) : null;
    }

    private async Task ConnectAsync(GossipOutput.Connect connect, byte[] message)
    {
        (byte[] Header, byte[] Content)? received = null;
        bool isSent = false;
        try
        {
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
            limit.CancelAfter(connect.Timeout);
            using Socket socket = InMachine(() => new Socket(connect.To.AddressFamily, SocketType.Stream, ProtocolType.Tcp));
            await socket.ConnectAsync(connect.To, limit.Token);
            await using var stream = new NetworkStream(socket, ownsSocket: false);
            await stream.WriteAsync(message, limit.Token);
            isSent = true;
            received = connect.HasResponse ? await ReadAsync(stream, limit.Token) : null;
        }
        catch (Exception e) when (e is IOException or SocketException or OperationCanceledException)
        {
            // The failure is reported to the state machine below.
        }

        Post(() =>
        {
            ReadOnlyMemory<byte>? response = null;
            if (received is { } some && _cipher.DecryptStream(some.Header, some.Content) is { } decrypted)
            {
                response = decrypted;
            }
            else if (isSent && !connect.HasResponse)
            {
                response = ReadOnlyMemory<byte>.Empty;
            }

            Machine.OnConnectionCompleted(connect.Id, response, Now);
            Execute();
        });
    }

    private static async Task<(byte[] Header, byte[] Content)?> ReadAsync(NetworkStream stream, CancellationToken cancellationToken)
    {
        byte[] header = new byte[GossipCipher.HeaderBytes];
        await stream.ReadExactlyAsync(header, cancellationToken);
        if (GossipCipher.ReadLength(header, MaxStreamBytes) is not { } length)
        {
            return null;
        }

        // The length is untrusted, so allocate only as data arrives.
        using var content = new MemoryStream();
        byte[] buffer = new byte[Math.Min(length, 64 * 1024)];
        while (content.Length < length)
        {
            int read = await stream.ReadAsync(buffer.AsMemory(0, (int)Math.Min(buffer.Length, length - content.Length)), cancellationToken);
            if (read == 0)
            {
                throw new EndOfStreamException();
            }

            content.Write(buffer, 0, read);
        }

        return (header, content.ToArray());
    }
}
