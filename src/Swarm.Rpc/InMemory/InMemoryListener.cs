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

    public MethodTable Methods { get; } = new(network.Options.MaxResponseSize, network.Options.PassesObjects);

    public bool IsClosed { get; private set; }

    /// <summary>Gets the mailbox in which the service of a method runs.</summary>
    public Mailbox GetMailbox(string method) =>
        VitalMethods.Contains(method, options.VitalFeatureMethods) ? end.Mailbox : options.OtherMethods ?? end.Mailbox;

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
