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
/// Checks the settings of gateways in services, nodes and the cluster. Only changes are checked, because SwarmKit accepts all labels.
/// </summary>
internal static class GatewayChecks
{
    /// <summary>Rejects labels for gateways that are not valid, or that another service already has.</summary>
    public static void CheckService(IStoreReader state, SpecRequest change)
    {
        ServiceSpec spec = change.Spec;
        if (LabelReader.GetLabels(spec.Annotations).ToHashSet().SetEquals(LabelReader.GetLabels(change.StoredSpec?.Annotations)))
        {
            return;
        }

        RequireAdministrator(state, change.Caller, $"the labels {GatewayLabels.Prefix}* of a service");

        if (!LabelReader.TryRead(new Service { Spec = spec }, out PublishedService? published, out string? problem))
        {
            GatewayRules.Setting.Require(problem is null, $"service {spec.Annotations.Name} cannot be published: {problem}");
            return;
        }

        (string Address, string Service)? taken = GatewayAddresses.FindTaken(state, change);
        GatewayRules.HostTaken.Require(taken is null, taken?.Address, taken?.Service);
        if (published.Certificate is { } name and not GatewayLabels.NoCertificate)
        {
            Secret? secret = HostCertificateSecrets.FindOwn(state, name);
            string? host = published.GetHosts().FirstOrDefault(h => HostCertificateSecrets.Read(secret, h) is null);
            GatewayRules.Setting.Require(host is null, HostCertificateSecrets.DescribeUnusable(secret, name, host ?? ""));
        }
    }

    /// <summary>Checks the label that gives a worker the private keys.</summary>
    public static void CheckNode(IStoreReader state, ICallerIdentity? caller, Node stored, Node changed)
    {
        if (GatewayLabels.IsAllowedOn(changed) != GatewayLabels.IsAllowedOn(stored))
        {
            RequireAdministrator(state, caller, $"the label {GatewayLabels.NodeLabel} of a node");
        }
    }

    /// <summary>Checks the settings of the authority.</summary>
    public static void CheckCluster(IStoreReader state, ICallerIdentity? caller, Cluster stored, Cluster changed)
    {
        var settings = AcmeSettings.Of(changed.Spec);
        if (settings != AcmeSettings.Of(stored.Spec))
        {
            RequireAdministrator(state, caller, "the authority for host names");
            string? problem = settings.FindProblem();
            GatewayRules.Setting.Require(problem is null, problem);
        }
    }

    /// <summary>Checks a change or the removal of a secret. For the managers' secrets, both cause new requests to the authority.</summary>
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

    // Finds the services whose own certificate is in a secret: the latest version, or an earlier version that is still served.
    private static IEnumerable<Service> FindUsers(IStoreReader state, Secret secret) =>
        state
            .All<Service>()
            .Where(s =>
                LabelValues.Find(s.Spec?.Annotations, GatewayLabels.Certificate) is { } name and not GatewayLabels.NoCertificate
                && (HostCertificateSecrets.FindOwn(state, name)?.Id == secret.Id || (!secret.Internal && IsServed(state, s, secret)))
            );

    private static bool IsServed(IStoreReader state, Service service, Secret secret) =>
        LabelReader
            .ReadAll([service])
            .SelectMany(static s => s.GetHosts())
            .Any(host => HostRecords.Read(state.GetByName<Resource>(HostRecords.GetName(host)))?.SecretId == secret.Id);

    // A program on a worker calls with the certificate of its node.
    private static void RequireAdministrator(IStoreReader state, ICallerIdentity? caller, string what)
    {
        bool isWorker = caller is not null && caller.Role != CallerRole.Manager && state.Get<Node>(caller.NodeId) is not null;
        GatewayRules.Administrator.Require(!isWorker, what);
    }
}
