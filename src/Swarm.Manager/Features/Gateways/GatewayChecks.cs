// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Validates gateway settings on services, nodes and the cluster. Only changed settings are checked, because SwarmKit accepts arbitrary
/// labels.
/// </summary>
internal static class GatewayChecks
{
    /// <summary>Rejects gateway labels that are invalid or conflict with another service.</summary>
    public static void CheckService(IStoreReader state, SpecRequest change)
    {
        ServiceSpec spec = change.Spec;
        if (PublishedService.GetLabels(spec.Annotations).ToHashSet().SetEquals(PublishedService.GetLabels(change.StoredSpec?.Annotations)))
        {
            return;
        }

        RequireAdministrator(state, change.Caller, $"a service's {GatewayLabels.Prefix}* labels");

        if (!PublishedService.TryRead(new Service { Spec = spec }, out PublishedService? published, out string? problem))
        {
            GatewayRules.Setting.Require(problem is null, $"service {spec.Annotations.Name} cannot be published: {problem}");
            return;
        }

        (string Address, string Service)? taken = GatewayAddresses.FindTaken(state, change);
        GatewayRules.HostTaken.Require(taken is null, taken?.Address, taken?.Service);
        if (published.Certificate is { } name and not GatewayLabels.NoCertificate)
        {
            Secret? secret = HostCertificateSecrets.FindUserProvided(state, name);
            string? host = published.GetHosts().FirstOrDefault(h => HostCertificateSecrets.Read(secret, h) is null);
            GatewayRules.Setting.Require(host is null, HostCertificateSecrets.DescribeUnusable(secret, name, host ?? ""));
        }
    }

    /// <summary>Authorizes changes to the label that gives a worker access to private keys.</summary>
    public static void CheckNode(IStoreReader state, ICallerIdentity? caller, Node stored, Node changed)
    {
        if (GatewayLabels.IsAllowedOn(changed) != GatewayLabels.IsAllowedOn(stored))
        {
            RequireAdministrator(state, caller, $"a node's {GatewayLabels.NodeLabel} label");
        }
    }

    /// <summary>Authorizes and validates changes to the ACME settings.</summary>
    public static void CheckCluster(IStoreReader state, ICallerIdentity? caller, Cluster stored, Cluster changed)
    {
        var settings = AcmeSettings.Of(changed.Spec);
        if (settings != AcmeSettings.Of(stored.Spec))
        {
            RequireAdministrator(state, caller, "the ACME settings");
            string? problem = settings.FindProblem();
            GatewayRules.Setting.Require(problem is null, problem);
        }
    }

    /// <summary>Checks whether a secret may be updated or removed. For internal secrets, either triggers new requests to the CA.</summary>
    public static void CheckSecret(IStoreReader state, ICallerIdentity? caller, Secret stored, bool isRemoval)
    {
        string name = stored.Spec?.Annotations?.Name ?? "";
        if (stored.Internal)
        {
            RequireAdministrator(state, caller, $"the secret {name}");
        }

        if (isRemoval)
        {
            ServiceReferences.RequireUnused(FindUsers(state, stored), "secret", name);
        }
    }

    // Finds the services that use this secret as a custom certificate, either as its latest version or as an older one still being served.
    private static IEnumerable<Service> FindUsers(IStoreReader state, Secret secret) =>
        state
            .All<Service>()
            .Where(s =>
                s.Spec?.Annotations?.Labels.GetValueOrDefault(GatewayLabels.Certificate) is { } name and not GatewayLabels.NoCertificate
                && (
                    HostCertificateSecrets.FindUserProvided(state, name)?.Id == secret.Id
                    || (!secret.Internal && IsServed(state, s, secret))
                )
            );

    private static bool IsServed(IStoreReader state, Service service, Secret secret) =>
        PublishedService
            .ReadAll([service])
            .SelectMany(static s => s.GetHosts())
            .Any(host =>
                ManagerRecords.ReadHost(state.GetByName<Resource>(ManagerRecords.GetName(ManagerRecords.HostKind, host)))?.SecretId
                == secret.Id
            );

    // Applications on a worker authenticate with the node's certificate.
    private static void RequireAdministrator(IStoreReader state, ICallerIdentity? caller, string what)
    {
        bool isWorker = caller is not null && caller.Role != CallerRole.Manager && state.Get<Node>(caller.NodeId) is not null;
        GatewayRules.Administrator.Require(!isWorker, what);
    }
}
