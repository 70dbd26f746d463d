// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Manager.Internal;

namespace Swarm.Manager;

/// <summary>Issues node and client certificates and rotates the root certificate.</summary>
internal sealed class CertificateFeature : BuiltInFeature
{
    public override IReadOnlyList<string> Capabilities => [ClientsService.Feature];

    public override IReadOnlyList<string> ResourceKinds => [ClientRecords.Kind, FormerRoots.Kind];

    public override void AddTo(BuiltInContext manager)
    {
        CaOptions options = manager.Options.Ca;
        IExternalCaClient? external = manager.Options.ExternalCaClient;
        var nodes = new NodeCaService(
            manager.Writer,
            options,
            manager.Issuer,
            manager.CreateMailbox("ca"),
            manager.CreateLogger<NodeCaService>(),
            external
        );
        manager.Parts.Add(nodes);

        ILogger rootLogger = manager.CreateLogger<RootRotationManager>();
        manager.Parts.Add(
            new RootRotationManager(manager.Writer, options, manager.Issuer, manager.Statuses, manager.CreateMailbox("roots"), rootLogger)
        );

        ILogger clientLogger = manager.CreateLogger<ClientsService>();
        var clients = new ClientsService(
            manager.Writer,
            manager.Issuer,
            manager.Time,
            manager.Statuses,
            manager.Group.ReadAsync,
            clientLogger,
            external
        );
        manager.LeaderServices.Add("docker.swarmkit.v1.CA", () => CA.BindService(new CaService(manager.Writer)));
        manager.LeaderServices.Add("docker.swarmkit.v1.NodeCA", () => NodeCA.BindService(nodes));
        manager.LeaderServices.Add("swarm.ext.v1.Clients", () => Api.Ext.Clients.BindService(clients));
    }
}
