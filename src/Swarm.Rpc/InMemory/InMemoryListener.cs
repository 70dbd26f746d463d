// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc.InMemory;

/// <summary>An in-memory listener bound to a single address.</summary>
internal sealed class InMemoryListener(
    InMemoryNetwork network,
    LinkEnd end,
    string key,
    NodeCredentialsSource credentials,
    CallerRules rules,
    bool isLocal,
    Mailbox otherMethods
) : IAsyncDisposable
{
    public LinkEnd End => end;

    public string Host => end.Host;

    public string Key => key;

    public MethodTable Methods { get; } = new(network.Options.MaxResponseSize, network.Options.SkipSerialization);

    public bool IsClosed { get; private set; }

    public bool AnswersTo(string serverName) => serverName == (rules.OnlyServerName ?? serverName);

    /// <summary>Gets the mailbox that runs a method's handler.</summary>
    public Mailbox GetMailbox(string method) => CriticalMethods.Contains(method, rules.CriticalFeatureMethods) ? end.Mailbox : otherMethods;

    /// <summary>Gets the lookup key for an address. Local addresses are scoped to their host; others are network-wide.</summary>
    public static string KeyOf(string address, string? localHost) => localHost is null ? address : $"{localHost} {address}";

    /// <summary>
    /// Performs the server side of the handshake, validating the client's certificate and returning the server's credentials.
    /// </summary>
    /// <exception cref="SwarmException">The client is rejected.</exception>
    public (PeerIdentity Peer, NodeCredentials? Own) Accept(ByteString? callerPem, string callerHost)
    {
        NodeCredentials? own = credentials.Current;
        if (IsClosed)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, "nothing is listening there");
        }

        if (isLocal || callerPem is null)
        {
            return (new PeerIdentity(null, DateTimeOffset.MaxValue, isLocal ? "" : callerHost, isLocal), own);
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
        catch (SwarmException) when (isLast = rules.IsLatestCertificate(info.Subject.CommonName, callerPem))
        {
            // Accept the node so that it can renew its certificate after a long time offline.
        }
        catch (SwarmException) when (info.Subject.OrganizationalUnit == SwarmRoleNames.Manager)
        {
            rules.UntrustedNodeCalled(callerHost);
            throw;
        }

        return (
            new PeerIdentity(info.Subject, info.NotAfter, callerHost)
            {
                CertificateDigest = PemCertificates.GetDigest(callerPem),
                NotBefore = info.NotBefore,
                IsLatestCertificate = isLast,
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
