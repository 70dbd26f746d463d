// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The gRPC service that streams certificates and private keys to gateways. Runs only on the leader. Thread-safe.</summary>
internal sealed class GatewayService(StoreWriter writer, bool canOrder) : Api.Ext.Gateways.GatewaysBase
{
    private const int MaxMessageBytes = 1024 * 1024;

    private int _connected;

    /// <summary>Gets whether any gateway is connected to answer ACME challenges.</summary>
    public bool IsAnyConnected => Volatile.Read(ref _connected) > 0;

    /// <summary>
    /// Gets or sets a callback invoked when a gateway connects or disconnects, or a renewal is requested. It may run on any thread.
    /// </summary>
    public Action? Changed { get; set; }

    public override async Task<HostStatus> Renew(RenewHostRequest request, ServerCallContext context)
    {
        if (!canOrder)
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, HostCertificatePlanner.NoAcmeClient);
        }

        HostStatus requested = await writer.SubmitAsync<HostStatus>(
            "RenewHost",
            tx =>
            {
                Resource? stored = tx.GetByName<Resource>(
                    ManagerRecords.GetName(ManagerRecords.HostKind, request.Host.ToLowerInvariant().TrimEnd('.'))
                );
                HostStatus status = ManagerRecords.ReadHost(stored)
                    ?? throw new SwarmException(
                        SwarmErrorCode.NotFound,
                        $"no service has the host name {request.Host}. 'swarmctl host ls' lists all host names"
                    );
                if (status.NextAttemptAt is null)
                {
                    string reason =
                        status.Source == HostStatus.Types.Source.Automatic
                            ? status.Problem
                            : $"its service has the label {GatewayLabels.Certificate}";
                    throw new SwarmException(
                        SwarmErrorCode.FailedPrecondition,
                        $"the cluster cannot request a certificate for {status.Host}: {reason}"
                    );
                }

                status.IsRenewalRequested = true;
                status.Failure = null;
                status.NextAttemptAt = tx.Now;
                tx.Update(stored!.WithPayload(Payloads.Pack(status)));
                return _ => status;
            },
            context.CancellationToken
        );
        Changed?.Invoke();
        return requested;
    }

    public override async Task Follow(
        FollowHostsRequest request,
        IServerStreamWriter<HostChanges> responseStream,
        ServerCallContext context
    )
    {
        ICallerIdentity caller = context.GetCaller();
        RequireGateway(writer.Committed, caller);
        using FeedReader feed = writer.Feed.Subscribe(
            ChangeFeed.DefaultCapacity,
            [ObjectKind.Resource, ObjectKind.Secret, ObjectKind.Node]
        );
        Dictionary<string, GatewayHost> sent = new(StringComparer.Ordinal);
        string? thumbprint = null;
        Count(1);
        try
        {
            while (await feed.WaitAsync(context.CancellationToken))
            {
                StoreView? state = null;
                bool hasChanged = false;
                while (feed.TryRead(out FeedItem? item))
                {
                    state = item.View;
                    hasChanged |=
                        item.IsReset || item.Changes.Any(static c => c.Subject is Secret or Resource { Kind: ManagerRecords.HostKind });
                }

                RequireGateway(state ?? writer.Committed, caller);
                if (hasChanged)
                {
                    await SendAsync(state!);
                }
            }
        }
        finally
        {
            Count(-1);
        }

        async Task SendAsync(StoreView state)
        {
            Secret? account = state.GetByName<Secret>(HostCertificateSecrets.Account);
            string current = account is null ? "" : AcmeClient.GetThumbprint(account.Spec.Data.ToStringUtf8());
            Dictionary<string, GatewayHost> hosts = state
                .ResourcesByKind(ManagerRecords.HostKind)
                .Select(ManagerRecords.ReadHost)
                .OfType<HostStatus>()
                .Select(s => new GatewayHost
                {
                    Host = s.Host,
                    Source = s.Source,
                    Pem = state.Get<Secret>(s.SecretId)?.Spec?.Data ?? ByteString.Empty,
                    AwaitsCertificate = s.SecretId.Length == 0 && s.NextAttemptAt is not null,
                })
                .ToDictionary(static h => h.Host, StringComparer.Ordinal);
            var message = new HostChanges { Removed = { sent.Keys.Where(h => !hosts.ContainsKey(h)) } };
            int bytes = 0;
            foreach (GatewayHost host in hosts.Values.Where(h => !h.Equals(sent.GetValueOrDefault(h.Host))))
            {
                if (bytes > MaxMessageBytes)
                {
                    await responseStream.WriteAsync(message, CancellationToken.None);
                    message = new HostChanges();
                    bytes = 0;
                }

                message.Changed.Add(host);
                bytes += host.CalculateSize();
            }

            if (message.Changed.Count + message.Removed.Count > 0 || current != thumbprint)
            {
                message.IsComplete = true;
                message.AccountThumbprint = current;
                await responseStream.WriteAsync(message, CancellationToken.None);
            }

            sent = hosts;
            thumbprint = current;
        }
    }

    // A demoted manager keeps its certificate for a while, so check the stored role too.
    private static void RequireGateway(StoreView state, ICallerIdentity caller)
    {
        Node? node = state.Get<Node>(caller.NodeId);
        if (!GatewayLabels.IsAllowedOn(node) && !(caller.Role == CallerRole.Manager && node?.Spec?.DesiredRole == NodeRole.Manager))
        {
            throw new SwarmException(
                SwarmErrorCode.PermissionDenied,
                "this worker is not allowed to run a gateway because gateways receive private keys. To allow it, run this on a manager: "
                    + $"swarmctl node update {caller.NodeId} --label-add {GatewayLabels.NodeLabel}=true"
            );
        }
    }

    private void Count(int change)
    {
        Interlocked.Add(ref _connected, change);
        Changed?.Invoke();
    }
}
