// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The gRPC service that issues node certificates. A new node authenticates with a join token, a member with its current certificate.
/// Requests are stored in the replicated state, and the current leader signs them. Thread-safe.
/// </summary>
internal sealed class NodeCaService : NodeCA.NodeCABase, IAsyncDisposable, IStartable
{
    private readonly StoreWriter _writer;
    private readonly CaOptions _options;
    private readonly CertificateIssuer _issuer;
    private readonly CaMachine _machine;
    private readonly LeaderMachineRunner _runner;
    private readonly ExternalSigner _external;
    private readonly ILogger _logger;
    private readonly ClusterCaCache _caCache;

    /// <summary>Creates the service. Call <see cref="Start"/> to start it.</summary>
    /// <param name="writer">The store writer.</param>
    /// <param name="options">The service options.</param>
    /// <param name="issuer">Checks requests and signs certificates. The signing key comes from the cluster object in the store.</param>
    /// <param name="mailbox">The mailbox that the service runs on.</param>
    /// <param name="logger">An optional logger for errors.</param>
    /// <param name="external">The client for external CAs, or null if they are not supported.</param>
    /// <exception cref="ArgumentException">A setting is out of range.</exception>
    public NodeCaService(
        StoreWriter writer,
        CaOptions options,
        CertificateIssuer issuer,
        Mailbox mailbox,
        ILogger? logger = null,
        IExternalCaClient? external = null
    )
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        _writer = writer;
        _options = options;
        _issuer = issuer;
        _caCache = new ClusterCaCache(issuer);
        _external = new ExternalSigner(external, issuer);
        _logger = logger ?? NullLogger.Instance;
        _machine = new CaMachine(options);
        _runner = new LeaderMachineRunner(writer, mailbox, _machine, _logger, Execute);
    }

    /// <summary>Starts processing store changes.</summary>
    public void Start() => _runner.Start();

    public override Task<IssueNodeCertificateResponse> IssueNodeCertificate(IssueNodeCertificateRequest request, ServerCallContext context)
    {
        CheckRequest(request);
        ICallerIdentity caller = context.GetCaller();
        string reservation = context.RequestHeaders.GetValue(ReservedNodes.JoinHeader) ?? "";
        Func<IStoreTransaction, Node> ask =
            caller.Role == CallerRole.None
                ? transaction => CertificateWrites.Join(transaction, request, reservation)
                : transaction => CertificateWrites.Renew(transaction, caller.NodeId, request.Csr, caller.CertificateDigest);
        return _writer.SubmitAsync<IssueNodeCertificateResponse>(
            "ca.issue",
            transaction =>
            {
                Node node = ask(transaction);
                var response = new IssueNodeCertificateResponse
                {
                    NodeId = node.Id,
                    NodeMembership = node.Spec?.Membership ?? NodeSpec.Types.Membership.Accepted,
                };
                return _ => response;
            },
            context.CancellationToken
        );
    }

    public override Task<NodeCertificateStatusResponse> NodeCertificateStatus(
        NodeCertificateStatusRequest request,
        ServerCallContext context
    )
    {
        CancellationToken cancellationToken = context.CancellationToken;
        return _runner.Mailbox.RunAsync(async () =>
        {
            long number = _runner.NextNumber();
            try
            {
                return await _runner.WaitForResponseAsync<NodeCertificateStatusResponse>(
                    number,
                    (_, now) => _machine.AddWaiter(number, request.NodeId, now),
                    cancellationToken
                );
            }
            finally
            {
                _runner.Step(_ => _machine.RemoveWaiter(number));
            }
        });
    }

    public async ValueTask DisposeAsync()
    {
        await _runner.FailCallsAsync(SwarmErrorCode.Unavailable, "this manager is stopping. Try another manager");
        await _runner.DisposeAsync();
    }

    private void CheckRequest(IssueNodeCertificateRequest request)
    {
        if (request.Csr.IsEmpty)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, "the certificate request (CSR) is missing");
        }

        if (request.Csr.Length > CaOptions.MaxRequestBytes)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"the certificate request is {request.Csr.Length} bytes, which exceeds the limit of {CaOptions.MaxRequestBytes}"
            );
        }

        if (!Enum.IsDefined(request.Availability))
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"{(int)request.Availability} is not a valid node availability");
        }

        _issuer.CheckRequest(request.Csr);
    }

    private void Execute(MachineOutput output)
    {
        switch (output)
        {
            case CaOutput.Sign sign:
                Sign(sign);
                break;
            case CaOutput.Post post:
                _runner.Post("ca.issued", post.Write.Apply, (error, now) => _machine.OnPosted(post.Write, error, now));
                break;
        }
    }

    private void Sign(CaOutput.Sign request)
    {
        if (ExternalSigner.GetAddresses(request.Cluster).Count > 0)
        {
            _runner.Mailbox.Observe(SignExternallyAsync(request));
            return;
        }

        try
        {
            Cluster cluster = request.Cluster;
            TimeSpan life = (cluster.Spec?.CaConfig?.NodeCertExpiry).OrDefault(SwarmDefaults.NodeCertificateExpiry);
            ByteString certificate = _caCache
                .Get(cluster, request.CrossCertificates)
                .IssueNodeCertificate(request.Request, request.NodeId, request.Role, cluster.Id, life, _runner.Mailbox.Time.GetUtcNow());
            _machine.OnSigned(request, certificate, "");
        }
        catch (SwarmException e)
        {
            _machine.OnSigned(request, null, e.Message);
        }
    }

    private async Task SignExternallyAsync(CaOutput.Sign request)
    {
        CancellationToken stopping = _runner.Stopping;
        try
        {
            ByteString certificate = await _external.SignAsync(
                request.Cluster,
                request.CrossCertificates,
                ExternalCertificateRequest.ForNode(request.Request, request.NodeId, request.Role, request.Cluster.Id),
                _runner.Mailbox.Time.GetUtcNow(),
                stopping
            );
            _runner.Step(_ => _machine.OnSigned(request, certificate, ""));
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.InvalidArgument)
        {
            _runner.Step(_ => _machine.OnSigned(request, null, e.Message));
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // The manager is stopping. The next leader will sign the request.
        }
        catch (Exception e)
        {
            // There is no caller to propagate an unexpected exception to.
            RootsLog.SigningFailed(_logger, request.NodeId, e.Message);
            _runner.Step(now => _machine.OnSignatureDelayed(request, now));
        }
    }
}
