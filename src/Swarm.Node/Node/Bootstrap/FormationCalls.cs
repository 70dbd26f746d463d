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
/// Requests and serves the state of peers. Both sides prove that they know the secret. Each proof contains the root certificate with which
/// TLS verified the server, so a man in the middle cannot use it. It also contains a random value of each side, so it cannot be
/// replayed. Thread-safe.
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
    private const string OtherSecret =
        "it has another secret, or another cluster name. Set the same SwarmNodeOptions.Secret and Cluster.Name on all machines. "
        + "To change the secret, set Cluster.PreviousSecret to the old one";

    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan WaitAfterManager = TimeSpan.FromMilliseconds(500);

    // Certificates are valid from one hour before they are issued. Nodes with larger differences would reject each other.
    private static readonly TimeSpan MaxClockDifference = ClusterCa.Backdate / 2;

    // A false server receives a proof, and can test guesses with it. The derivation makes each guess expensive.
    private readonly Lazy<byte[]> _key = new(() =>
        issuer.DeriveKey(secret, Encoding.UTF8.GetBytes("swarm.ext.v1.Formation" + clusterName))
    );

    /// <summary>Creates the service for other peers.</summary>
    /// <param name="credentials">The credentials of the server.</param>
    /// <param name="getState">Returns the state of this node, on any thread.</param>
    public ServerServiceDefinition Serve(NodeCredentialsSource credentials, Func<PeerStateResponse> getState) =>
        Formation.BindService(new FormationService(this, credentials, getState, time, issuer.CreateTokenSecret()));

    /// <summary>Requests the state of several peers at the same time. Their clocks may differ.</summary>
    /// <param name="peers">The addresses.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>One reply for each peer, in the same order.</returns>
    public Task<IReadOnlyList<PeerReply>> AskAsync(IReadOnlyList<string> peers, CancellationToken cancellationToken) =>
        AskAsync(peers, Timeout.InfiniteTimeSpan, cancellationToken);

    /// <summary>
    /// Requests the state of several peers, but waits only a moment longer after a manager has responded. DNS can list hosts that have ended,
    /// and their addresses do not respond at all.
    /// </summary>
    /// <inheritdoc cref="AskAsync(IReadOnlyList{string}, CancellationToken)"/>
    public async Task<IReadOnlyList<PeerReply>> FindManagersAsync(IReadOnlyList<string> peers, CancellationToken cancellationToken) =>
        [.. (await AskAsync(peers, WaitAfterManager, cancellationToken)).Select(CheckClock)];

    /// <summary>Checks whether a peer has a manager certificate under the given root, whatever its secret is.</summary>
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
                $"its clock differs from this clock by {difference.TotalMinutes:0} minutes. Correct the clocks",
                IsMistake: true
            );
    }

    private async Task<IReadOnlyList<PeerReply>> AskAsync(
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
            PeerReply reply = await AskAsync(peer, end.Token);
            if (reply.State?.JoinToken.Length > 0)
            {
                enough.CancelAfter(afterManager);
            }

            return reply;
        }
    }

    private async Task<PeerReply> AskAsync(string peer, CancellationToken cancellationToken)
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
            request.Proof = Prove(Caller, root, request);
            PeerStateResponse state = await client.GetStateAsync(request, call);
            return IsProof(state.Proof, Server, root, request)
                ? new PeerReply(peer, state)
                : new PeerReply(peer, null, OtherSecret, IsMistake: true);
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
            return new PeerReply(peer, null, "no response in time");
        }
    }

    // The text can come from a stranger.
    private static PeerReply Explain(string peer, SwarmException error) =>
        new(
            peer,
            null,
            error.Code switch
            {
                SwarmErrorCode.PermissionDenied => OtherSecret,
                SwarmErrorCode.Unimplemented => "it is becoming a manager, or it runs without SwarmNodeOptions.Peers",
                SwarmErrorCode.DeadlineExceeded => "no response in time",
                _ => ForeignText.Clean(error.Message[..Math.Min(error.Message.Length, MaxProblemLength)]).TrimEnd('.'),
            },
            IsMistake: error.Code is SwarmErrorCode.PermissionDenied or SwarmErrorCode.Unauthenticated
        );

    private IRpcConnection Connect(RpcTrust trust, string peer) =>
        transport.CreateConnector(trust).Connect(peer, SwarmRoleNames.CertificateAuthority);

    private ByteString Prove(byte side, ByteString root, PeerStateRequest request)
    {
        byte[] message = [side, .. SHA256.HashData(root.Span), .. SHA256.HashData(request.Challenge.Span), .. request.Nonce.Span];
        return ByteString.CopyFrom(HMACSHA256.HashData(_key.Value, message));
    }

    private bool IsProof(ByteString proof, byte side, ByteString root, PeerStateRequest request) =>
        CryptographicOperations.FixedTimeEquals(proof.Span, Prove(side, root, request).Span);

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

        // The caller proves first. So a stranger who calls receives nothing with which to test guesses.
        public override Task<PeerStateResponse> GetState(PeerStateRequest request, ServerCallContext context)
        {
            ByteString root = credentials.Current!.RootPem;
            if (!calls.IsProof(request.Proof, Caller, root, request))
            {
                throw new SwarmException(SwarmErrorCode.PermissionDenied, "the caller did not prove that it knows the secret");
            }

            if (!IsOwnChallenge(request.Challenge, context))
            {
                throw new SwarmException(SwarmErrorCode.Unavailable, "the challenge is too old, or belongs to another connection");
            }

            PeerStateResponse state = getState().Clone();
            state.Proof = calls.Prove(Server, root, request);
            state.Time = Timestamp.FromDateTimeOffset(time.GetUtcNow());
            return Task.FromResult(state);
        }

        // The server stores no challenges, so strangers cannot fill its memory.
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
