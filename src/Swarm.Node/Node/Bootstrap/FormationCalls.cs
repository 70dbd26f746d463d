// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting;

/// <summary>
/// The client and server for peer state requests, mutually authenticated by the shared secret. Each proof is bound to the server's TLS root
/// certificate to prevent man-in-the-middle attacks, and to a nonce from each side to prevent replay. Thread-safe.
/// </summary>
internal sealed class FormationCalls(
    string secret,
    IRpcTransport transport,
    CertificateIssuer issuer,
    TimeProvider time,
    string clusterName = ""
)
{
    private const byte Caller = 1;
    private const byte Server = 2;
    private const int MaxProblemLength = 300;
    private const string SecretMismatchMessage =
        "it has a different secret or cluster name. Set the same SwarmNodeOptions.Secret and Cluster.Name on all machines. "
        + "To rotate the secret, set Cluster.PreviousSecret to the old one";

    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan WaitAfterManager = TimeSpan.FromMilliseconds(500);

    // Certificates are backdated by one hour, so nodes with more clock skew than that would reject each other.
    private static readonly TimeSpan MaxClockDifference = ClusterCa.Backdate / 2;

    // A rogue server could use a caller's proof to brute-force the secret. Key derivation makes each guess expensive.
    private readonly Lazy<byte[]> _key = new(() =>
        issuer.DeriveKey(secret, Encoding.UTF8.GetBytes("swarm.ext.v1.Formation" + clusterName))
    );

    /// <summary>Creates the gRPC service that other peers call.</summary>
    /// <param name="credentials">The server credentials.</param>
    /// <param name="getState">Returns this node's state. May be called on any thread.</param>
    public ServerServiceDefinition Serve(NodeCredentialsSource credentials, Func<PeerStateResponse> getState) =>
        Formation.BindService(new FormationService(this, credentials, getState, time, issuer.CreateTokenSecret()));

    /// <summary>Queries several peers concurrently, without checking for clock skew.</summary>
    /// <param name="peers">The peer addresses.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>One reply for each peer, in the same order.</returns>
    public Task<IReadOnlyList<PeerReply>> QueryPeersAsync(IReadOnlyList<string> peers, CancellationToken cancellationToken) =>
        QueryPeersAsync(peers, Timeout.InfiniteTimeSpan, cancellationToken);

    /// <summary>
    /// Queries several peers, but stops waiting shortly after a manager responds, because DNS may list dead hosts that never answer.
    /// </summary>
    /// <inheritdoc cref="QueryPeersAsync(IReadOnlyList{string}, CancellationToken)"/>
    public async Task<IReadOnlyList<PeerReply>> FindManagersAsync(IReadOnlyList<string> peers, CancellationToken cancellationToken) =>
        [.. (await QueryPeersAsync(peers, WaitAfterManager, cancellationToken)).Select(CheckClock)];

    /// <summary>Checks whether a peer has a manager certificate issued by the given root, regardless of its secret.</summary>
    public async Task<bool> IsManagerAsync(string peer, ByteString root, CancellationToken cancellationToken)
    {
        try
        {
            var call = new CallOptions(deadline: time.GetUtcNow().UtcDateTime + CallTimeout, cancellationToken: cancellationToken);
            await using IRpcConnection verified = Connect(RpcTrust.RootOnly(root), peer);
            await new Formation.FormationClient(verified.Invoker).GetRootAsync(new PeerRootRequest(), call);
            return true;
        }
        catch (RpcException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return false;
        }
    }

    private PeerReply CheckClock(PeerReply reply)
    {
        TimeSpan difference = (reply.State?.Time.ToTime() - time.GetUtcNow())?.Duration() ?? TimeSpan.Zero;
        return difference <= MaxClockDifference
            ? reply
            : new PeerReply(
                reply.Address,
                null,
                $"its clock differs from the local clock by {difference.TotalMinutes:0} minutes. Synchronize the clocks",
                IsMisconfigured: true
            );
    }

    private async Task<IReadOnlyList<PeerReply>> QueryPeersAsync(
        IReadOnlyList<string> peers,
        TimeSpan afterManager,
        CancellationToken cancellationToken
    )
    {
        using var enough = new CancellationTokenSource(Timeout.InfiniteTimeSpan, time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(enough.Token, cancellationToken);
        Task<PeerReply>[] calls = [.. peers.Select(AskOneAsync)];
        var replies = new List<PeerReply>();
        foreach (Task<PeerReply> call in calls)
        {
            replies.Add(await call);
        }

        cancellationToken.ThrowIfCancellationRequested();
        return replies;

        async Task<PeerReply> AskOneAsync(string peer)
        {
            PeerReply reply = await QueryPeersAsync(peer, end.Token);
            if (reply.State?.JoinToken.Length > 0)
            {
                enough.CancelAfter(afterManager);
            }

            return reply;
        }
    }

    private async Task<PeerReply> QueryPeersAsync(string peer, CancellationToken cancellationToken)
    {
        try
        {
            var call = new CallOptions(deadline: time.GetUtcNow().UtcDateTime + CallTimeout, cancellationToken: cancellationToken);
            await using IRpcConnection unverified = Connect(RpcTrust.Unverified, peer);
            ByteString root = (await new Formation.FormationClient(unverified.Invoker).GetRootAsync(new PeerRootRequest(), call)).Root;

            ByteString nonce = ByteString.CopyFrom(issuer.CreateTokenSecret());
            await using IRpcConnection verified = Connect(RpcTrust.RootOnly(root), peer);
            var client = new Formation.FormationClient(verified.Invoker);
            var request = new PeerStateRequest
            {
                Nonce = nonce,
                Challenge = (await client.GetRootAsync(new PeerRootRequest(), call)).Challenge,
            };
            request.Proof = ComputeProof(Caller, root, request);
            PeerStateResponse state = await client.GetStateAsync(request, call);
            return VerifyProof(state.Proof, Server, root, request)
                ? new PeerReply(peer, state)
                : new PeerReply(peer, null, SecretMismatchMessage, IsMisconfigured: true);
        }
        catch (RpcException e)
        {
            return Explain(peer, RpcErrors.ToSwarmException(e));
        }
        catch (SwarmException e)
        {
            return Explain(peer, e);
        }
        catch (OperationCanceledException)
        {
            return new PeerReply(peer, null, "the request timed out");
        }
    }

    // The error message may come from an unauthenticated peer, so truncate and sanitize it.
    private static PeerReply Explain(string peer, SwarmException error) =>
        new(
            peer,
            null,
            error.Code switch
            {
                SwarmErrorCode.PermissionDenied => SecretMismatchMessage,
                SwarmErrorCode.Unimplemented => "it is becoming a manager, or is running without SwarmNodeOptions.Peers",
                SwarmErrorCode.DeadlineExceeded => "the request timed out",
                _ => UntrustedText.Sanitize(error.Message[..Math.Min(error.Message.Length, MaxProblemLength)]).TrimEnd('.'),
            },
            IsMisconfigured: error.Code is SwarmErrorCode.PermissionDenied or SwarmErrorCode.Unauthenticated
        );

    private IRpcConnection Connect(RpcTrust trust, string peer) =>
        transport.CreateConnector(trust).Connect(peer, SwarmRoleNames.CertificateAuthority);

    private ByteString ComputeProof(byte side, ByteString root, PeerStateRequest request)
    {
        byte[] message = [side, .. SHA256.HashData(root.Span), .. SHA256.HashData(request.Challenge.Span), .. request.Nonce.Span];
        return ByteString.CopyFrom(HMACSHA256.HashData(_key.Value, message));
    }

    private bool VerifyProof(ByteString proof, byte side, ByteString root, PeerStateRequest request) =>
        CryptographicOperations.FixedTimeEquals(proof.Span, ComputeProof(side, root, request).Span);

    private sealed class FormationService(
        FormationCalls calls,
        NodeCredentialsSource credentials,
        Func<PeerStateResponse> getState,
        TimeProvider time,
        byte[] challengeKey
    ) : Formation.FormationBase
    {
        private static readonly TimeSpan ChallengeValidity = TimeSpan.FromSeconds(30);

        public override Task<PeerRootResponse> GetRoot(PeerRootRequest request, ServerCallContext context) =>
            Task.FromResult(
                new PeerRootResponse { Root = credentials.Current!.RootPem, Challenge = CreateChallenge(time.GetTimestamp(), context) }
            );

        // The caller authenticates first, so an attacker gets no proof to brute-force the secret with.
        public override Task<PeerStateResponse> GetState(PeerStateRequest request, ServerCallContext context)
        {
            ByteString root = credentials.Current!.RootPem;
            if (!calls.VerifyProof(request.Proof, Caller, root, request))
            {
                throw new SwarmException(SwarmErrorCode.PermissionDenied, "the caller did not prove that it knows the secret");
            }

            if (!IsOwnChallenge(request.Challenge, context))
            {
                throw new SwarmException(SwarmErrorCode.Unavailable, "the challenge has expired or belongs to another connection");
            }

            PeerStateResponse state = getState().Clone();
            state.Proof = calls.ComputeProof(Server, root, request);
            state.Time = Timestamp.FromDateTimeOffset(time.GetUtcNow());
            return Task.FromResult(state);
        }

        // Challenges are stateless, so unauthenticated callers cannot exhaust the server's memory.
        private ByteString CreateChallenge(long issued, ServerCallContext context)
        {
            byte[] stamp = BitConverter.GetBytes(issued);
            byte[] message = [.. stamp, .. Encoding.UTF8.GetBytes(context.GetCaller().RemoteAddress)];
            return ByteString.CopyFrom([.. stamp, .. HMACSHA256.HashData(challengeKey, message)]);
        }

        private bool IsOwnChallenge(ByteString challenge, ServerCallContext context)
        {
            long issued = challenge.Length > sizeof(long) ? BitConverter.ToInt64(challenge.Span) : 0;
            return CryptographicOperations.FixedTimeEquals(challenge.Span, CreateChallenge(issued, context).Span)
                && time.GetElapsedTime(issued) < ChallengeValidity;
        }
    }
}
