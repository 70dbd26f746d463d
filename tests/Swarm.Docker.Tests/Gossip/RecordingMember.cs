// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Swarm.Agent.Networking;
using Swarm.Api;

namespace Swarm.Docker.Tests.Gossip;

/// <summary>A gossip member that records every message that Docker Engines send it.</summary>
internal sealed class RecordingMember : IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly GossipCipher _cipher;
    private readonly GossipMachine _machine;
    private readonly UdpClient _udp;
    private readonly TcpListener _tcp;
    private readonly Task[] _loops;

    /// <summary>Starts the member.</summary>
    /// <param name="address">The member's address.</param>
    /// <param name="keys">All of the cluster's network keys.</param>
    /// <param name="engine">The engine to join through.</param>
    /// <param name="hasOldestKey">False to decrypt only messages from engines that no longer encrypt with the oldest key.</param>
    public RecordingMember(IPEndPoint address, IReadOnlyList<EncryptionKey> keys, IPEndPoint engine, bool hasOldestKey = true)
    {
        EncryptionKey[] gossip = [.. keys.Where(static k => k.Subsystem == "networking:gossip").OrderBy(static k => k.LamportTime)];

        // The first key is used for encryption. All members encrypt with the second-oldest key.
        ReadOnlyMemory<byte>[] newest = [gossip[1].Key.Memory, gossip[2].Key.Memory];
        _cipher = new GossipCipher(hasOldestKey ? [.. newest, gossip[0].Key.Memory] : newest);
        _machine = new GossipMachine(new GossipOptions { Name = $"recorder{address.Port}", Address = address }, seed: 1);
        _machine.SetSeeds([engine]);
        _udp = new UdpClient(address);
        _tcp = new TcpListener(address);
        _tcp.Start();
        _machine.Start(DateTimeOffset.UtcNow);
        _loops = [Task.Run(ReceiveAsync), Task.Run(AcceptAsync), Task.Run(TickAsync)];
    }

    /// <summary>The decrypted messages, and whether they came over TCP.</summary>
    public List<(byte[] Message, bool IsStream)> Recorded { get; } = [];

    public int RecordedCount => Locked(() => Recorded.Count);

    public IReadOnlyList<GossipMember> Members => Locked(() => _machine.Members);

    public GossipStatistics Statistics => Locked(() => _machine.Statistics);

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        _udp.Dispose();
        _tcp.Dispose();
        await Task.WhenAll(_loops);
        _cipher.Dispose();
    }

    private static byte[] Nonce() => RandomNumberGenerator.GetBytes(GossipCipher.NonceBytes);

    private T Locked<T>(Func<T> work)
    {
        lock (_gate)
        {
            return work();
        }
    }

    private async Task GuardAsync(Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (Exception e) when (e is OperationCanceledException or SocketException or IOException or ObjectDisposedException)
        {
            // The connection failed, or the test is over.
        }
    }

    private Task TickAsync() =>
        GuardAsync(async () =>
        {
            using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
            while (await timer.WaitForNextTickAsync(_stopping.Token))
            {
                Step(machine =>
                {
                    machine.OnTimer(DateTimeOffset.UtcNow);
                    return true;
                });
            }
        });

    private async Task ReceiveAsync()
    {
        while (!_stopping.IsCancellationRequested)
        {
            await GuardAsync(async () =>
            {
                UdpReceiveResult packet = await _udp.ReceiveAsync(_stopping.Token);
                Step(machine =>
                {
                    if (_cipher.DecryptPacket(packet.Buffer) is { } message)
                    {
                        Recorded.Add((message, false));
                        machine.OnPacket(message, packet.RemoteEndPoint, DateTimeOffset.UtcNow);
                    }

                    return true;
                });
            });
        }
    }

    private async Task AcceptAsync()
    {
        while (!_stopping.IsCancellationRequested)
        {
            await GuardAsync(async () =>
            {
                using TcpClient client = await _tcp.AcceptTcpClientAsync(_stopping.Token);
                byte[] message = await ReadAsync(client);
                if (Step(machine => machine.OnStream(message, DateTimeOffset.UtcNow)) is { } response)
                {
                    await client.GetStream().WriteAsync(Locked(() => _cipher.EncryptStream(response.Span, Nonce())), _stopping.Token);
                }
            });
        }
    }

    private async Task ConnectAsync(GossipOutput.Connect connect)
    {
        ReadOnlyMemory<byte>? response = null;
        await GuardAsync(async () =>
        {
            using var client = new TcpClient();
            await client.ConnectAsync(connect.To, _stopping.Token);
            await client.GetStream().WriteAsync(Locked(() => _cipher.EncryptStream(connect.Message.Span, Nonce())), _stopping.Token);
            response = connect.HasResponse ? await ReadAsync(client) : ReadOnlyMemory<byte>.Empty;
        });
        Step(machine =>
        {
            machine.OnConnectionCompleted(connect.Id, response, DateTimeOffset.UtcNow);
            return true;
        });
    }

    private async Task<byte[]> ReadAsync(TcpClient client)
    {
        byte[] header = new byte[GossipCipher.HeaderBytes];
        await client.GetStream().ReadExactlyAsync(header, _stopping.Token);
        byte[] content = new byte[GossipCipher.ReadLength(header, 1_000_000)!.Value];
        await client.GetStream().ReadExactlyAsync(content, _stopping.Token);
        return Locked(() =>
        {
            byte[] message = _cipher.DecryptStream(header, content) ?? throw new IOException("the engine uses another key");
            Recorded.Add((message, true));
            return message;
        });
    }

    private T Step<T>(Func<GossipMachine, T> work)
    {
        lock (_gate)
        {
            T result = work(_machine);
            foreach (GossipOutput output in _machine.TakeOutputs())
            {
                if (output is GossipOutput.SendPacket send)
                {
                    _udp.Send(_cipher.EncryptPacket(send.Message.Span, Nonce()), send.To);
                }
                else if (output is GossipOutput.Connect connect)
                {
                    _ = Task.Run(() => ConnectAsync(connect));
                }
            }

            return result;
        }
    }
}
