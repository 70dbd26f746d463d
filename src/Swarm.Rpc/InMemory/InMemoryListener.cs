// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc.InMemory;

/// <summary>A listener at one address.</summary>
internal sealed class InMemoryListener(
    InMemoryNetwork network,
    LinkEnd end,
    string key,
    NodeCredentialsSource credentials,
    InMemoryListenOptions options
) : IAsyncDisposable
{
    public LinkEnd End => end;

    public string Host => end.Host;

    public string Key => key;

    public MethodTable Methods { get; } = new(network.Options);

    public bool IsClosed { get; private set; }

    /// <summary>Gets the key of an address. Local addresses belong to one host, other addresses to the network.</summary>
    public static string KeyOf(string address, string? localHost) => localHost is null ? address : $"{localHost} {address}";

    /// <summary>Does the server's part of a handshake: validates the client's certificate and returns the server's credentials.</summary>
    /// <exception cref="SwarmException">The client is rejected.</exception>
    public (PeerIdentity Peer, NodeCredentials? Own) Accept(ByteString? callerPem, string callerHost)
    {
        NodeCredentials? own = credentials.Current;
        if (IsClosed)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, "nothing listens there");
        }

        if (options.IsLocal || callerPem is null)
        {
            return (new PeerIdentity(null, DateTimeOffset.MaxValue, options.IsLocal ? "" : callerHost, options.IsLocal), own);
        }

        if (own is null)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, "the server has no certificate yet");
        }

        CertificateIssuer issuer = network.Options.Issuer;
        CertificateInfo info = issuer.ReadSubject(callerPem);
        bool isLast = false;
        try
        {
            issuer.Verify(callerPem, own.RootPem, end.Mailbox.Time.GetUtcNow());
        }
        catch (SwarmException) when (isLast = options.IsLastCertificate(info.Subject.CommonName, callerPem))
        {
            // The node was off for a long time, and needs a new certificate.
        }
        catch (SwarmException)
        {
            options.CertificateRejected(info.Subject);
            throw;
        }

        return (
            new PeerIdentity(info.Subject, info.NotAfter, callerHost)
            {
                CertificateDigest = PemCertificates.GetDigest(callerPem),
                NotBefore = info.NotBefore,
                IsLastCertificate = isLast,
            },
            own
        );
    }

    public ValueTask DisposeAsync()
    {
        IsClosed = true;
        network.Remove(this);
        return ValueTask.CompletedTask;
    }
}

/// <summary>The methods of a listener, as functions that process packets.</summary>
internal sealed class MethodTable(InMemoryNetworkOptions options) : ServiceBinderBase
{
    private readonly Dictionary<string, Func<ServerCall, ServerContext, Task>> _methods = new(StringComparer.Ordinal);

    public Func<ServerCall, ServerContext, Task>? Find(string method) => _methods.GetValueOrDefault(method);

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        UnaryServerMethod<TRequest, TResponse>? handler
    ) => _methods.Add(method.FullName, async (call, context) =>
        {
            TRequest request = await ReadOneAsync(call, method.RequestMarshaller);
            TResponse response = await handler!(request, context);
            await WriteAsync(call, method.ResponseMarshaller, response);
        });

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        ClientStreamingServerMethod<TRequest, TResponse>? handler
    ) => _methods.Add(method.FullName, async (call, context) =>
        {
            TResponse response = await handler!(new InboxReader<TRequest>(call.Inbox, method.RequestMarshaller), context);
            await WriteAsync(call, method.ResponseMarshaller, response);
        });

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        ServerStreamingServerMethod<TRequest, TResponse>? handler
    ) => _methods.Add(method.FullName, async (call, context) =>
        {
            TRequest request = await ReadOneAsync(call, method.RequestMarshaller);
            await handler!(request, new Writer<TResponse>(this, call, method.ResponseMarshaller), context);
        });

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        DuplexStreamingServerMethod<TRequest, TResponse>? handler
    ) =>
        _methods.Add(method.FullName, (call, context) =>
            handler!(
                new InboxReader<TRequest>(call.Inbox, method.RequestMarshaller),
                new Writer<TResponse>(this, call, method.ResponseMarshaller),
                context
            )
        );

    private static async Task<T> ReadOneAsync<T>(ServerCall call, Marshaller<T> marshaller) =>
        await call.Inbox.ReadAsync() is { } request
            ? request.Open(marshaller)
            : throw new RpcException(new Status(StatusCode.Internal, "the call ended before its request arrived"));

    private Task WriteAsync<T>(ServerCall call, Marshaller<T> marshaller, T message) =>
        call.WriteAsync(Packet.Of(message, marshaller, options.MaxResponseSize, options.PassesObjects));

    private sealed class Writer<T>(MethodTable table, ServerCall call, Marshaller<T> marshaller) : IServerStreamWriter<T>
    {
        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(T message) => table.WriteAsync(call, marshaller, message);

        public Task WriteAsync(T message, CancellationToken cancellationToken)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return WriteAsync(message);
        }
    }
}
