// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Threading.Channels;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Grpc.Net.Client;
using Swarm.Api;
using Channel = System.Threading.Channels.Channel;

namespace GrpcOnly;

/// <summary>
/// The messages between three managers: batches of writes with their acknowledgements, ten heartbeats of Raft in each second, and two
/// renewals of a lease.
/// </summary>
internal sealed class Replication
{
    private static readonly Method<Any, Any> Link = CreateMethod("bench.Replication", "Link");

    private readonly ConcurrentQueue<ChannelWriter<Write>> _followers = new();

    public static Method<Any, Any> CreateMethod(string service, string name)
    {
        var marshaller = new Marshaller<Any>(
            static (message, context) =>
            {
                context.SetPayloadLength(message.CalculateSize());
                message.WriteTo(context.GetBufferWriter());
                context.Complete();
            },
            static context => Any.Parser.ParseFrom(context.PayloadAsReadOnlySequence())
        );
        return new Method<Any, Any>(MethodType.DuplexStreaming, service, name, marshaller, marshaller);
    }

    public static X509ChainPolicy CreateChainPolicy() =>
        new()
        {
            RevocationMode = X509RevocationMode.NoCheck,
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            DisableCertificateDownloads = true,
        };

    public static async Task FollowAsync(string leader, SslStreamCertificateContext certificate)
    {
        var tls = new SslClientAuthenticationOptions
        {
            ClientCertificateContext = certificate,
            CertificateChainPolicy = CreateChainPolicy(),
            RemoteCertificateValidationCallback = static (_, _, _, _) => true,
        };
        using var channel = GrpcChannel.ForAddress(
            $"https://{leader}",
            new()
            {
                HttpHandler = new SocketsHttpHandler { UseProxy = false, SslOptions = tls },
            }
        );
        using AsyncDuplexStreamingCall<Any, Any> call = channel.CreateCallInvoker().AsyncDuplexStreamingCall(Link, null, default);
        _ = RenewAsync(new Dispatcher.DispatcherClient(channel));
        while (await call.ResponseStream.MoveNext())
        {
            await call.RequestStream.WriteAsync(new Any());
        }
    }

    public ServerServiceDefinition Bind() => ServerServiceDefinition.CreateBuilder().AddMethod(Link, ServeAsync).Build();

    /// <summary>Completes when one follower has acknowledged the data.</summary>
    public Task SendAsync(ByteString data)
    {
        var write = new Write(data, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        foreach (ChannelWriter<Write> follower in _followers)
        {
            follower.TryWrite(write);
        }

        return write.Acknowledged!.Task;
    }

    private static async Task RenewAsync(Dispatcher.DispatcherClient leader)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(500));
        while (await timer.WaitForNextTickAsync())
        {
            await leader.HeartbeatAsync(new HeartbeatRequest());
        }
    }

    private async Task ServeAsync(IAsyncStreamReader<Any> acknowledgements, IServerStreamWriter<Any> batches, ServerCallContext context)
    {
        var writes = Channel.CreateUnbounded<Write>();
        _followers.Enqueue(writes);
        await using var heartbeats = new Timer(_ => writes.Writer.TryWrite(new Write(ByteString.Empty, null)), null, 100, 100);
        using var content = new MemoryStream();
        var batch = new List<Write>();
        while (await writes.Reader.WaitToReadAsync(context.CancellationToken))
        {
            batch.Clear();
            content.SetLength(0);
            while (writes.Reader.TryRead(out Write? write))
            {
                batch.Add(write);
                content.Write(write.Data.Span);
            }

            await batches.WriteAsync(
                new Any { Value = UnsafeByteOperations.UnsafeWrap(content.GetBuffer().AsMemory(0, (int)content.Length)) }
            );
            await acknowledgements.MoveNext();
            batch.ForEach(static write => write.Acknowledged?.TrySetResult());
        }
    }

    private sealed record Write(ByteString Data, TaskCompletionSource? Acknowledged);
}
