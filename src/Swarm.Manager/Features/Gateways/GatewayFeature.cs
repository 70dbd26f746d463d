// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Publishes services by host name and path, and gets their certificates. See <see cref="PublishedService"/>.</summary>
/// <remarks>
/// <para>The leader asks when to renew a certificate as often as the CA says, but between once a minute and once a day. The default is
/// every six hours, and a new leader asks at once. During an order, it honors <c>Retry-After</c> between polls for up to a minute.</para>
/// <para>Failed orders are stored, so retry delays and rate limits survive a leader change. After 50 failures, an order is retried daily. A
/// wait that the CA asks for is limited to 8 days.</para>
/// <para><c>swarmctl secret ls</c> lists the generated secrets, without their data, as <c>https:NAME</c> and <c>acme:account</c>.</para>
/// </remarks>
internal sealed class GatewayFeature : BuiltInFeature
{
    public override IReadOnlyList<string> ResourceKinds => [ManagerRecords.HostKind];

    /// <summary>Checks whether any host name is served with a certificate that the cluster must renew.</summary>
    public static bool HasAutomaticCertificates(IStoreReader state) =>
        state
            .ResourcesByKind(ManagerRecords.HostKind)
            .Select(ManagerRecords.ReadHost)
            .Any(static host => host?.Source == Api.Ext.HostStatus.Types.Source.Automatic && host.SecretId.Length > 0);

    public override IReadOnlyList<Func<IController>> GetControllers(ServiceAdmission admission) =>
        [static () => new OpenBackendReplacement()];

    // Keep the current gateway labels if another service has claimed an address that the failed update released. The rest of the spec still
    // rolls back.
    public override SpecRequest AdjustSpec(IStoreReader state, SpecRequest change)
    {
        if (change.Cause != SpecCause.AutomaticRollback || GatewayAddresses.FindTaken(state, change) is not { } taken)
        {
            return change;
        }

        return change with
        {
            Spec = GatewayAddresses.KeepLabels(change.Spec, change.Service),

            // This is no longer the previous spec, so it needs a new version.
            Version = null,
            Message = $"{change.Message}. The gateway labels were kept because service {taken.Service} is now published at {taken.Address}",
        };
    }

    public override void CheckSpec(IStoreReader state, SpecRequest change) => GatewayChecks.CheckService(state, change);

    public override void CheckRequest(IStoreReader state, ICallerIdentity? caller, IStoreObject stored, IStoreObject? changed)
    {
        switch (stored)
        {
            case Node node when changed is Node updated:
                GatewayChecks.CheckNode(state, caller, node, updated);
                break;
            case Cluster cluster when changed is Cluster updated:
                GatewayChecks.CheckCluster(state, caller, cluster, updated);
                break;
            case Secret secret:
                GatewayChecks.CheckSecret(state, caller, secret, isRemoval: changed is null);
                break;
        }
    }

    public override void AddTo(BuiltInContext manager)
    {
        var service = new GatewayService(manager.Writer, canOrder: manager.Options.OrderCertificate is not null);
        manager.LeaderServices.Add("swarm.ext.v1.Gateways", () => Api.Ext.Gateways.BindService(service));

        Mailbox mailbox = manager.CreateMailbox("hosts");
        ILogger logger = manager.CreateLogger<HostCertificateReactor>();
        manager.AddReactor(mailbox, () =>
            new HostCertificateReactor(
                manager.Writer,
                service,
                manager.Options.OrderCertificate,
                manager.Options.GetRenewalInfo,
                mailbox,
                logger
            )
        );
    }
}
