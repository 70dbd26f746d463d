// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Store;

namespace Swarm.Manager.ControlApi;

/// <summary>
/// Checks the settings of gateways in services, nodes and the cluster. Only changes are checked, because earlier versions accepted all labels.
/// </summary>
internal static class GatewayChecks
{
    /// <summary>Rejects labels for gateways that are not valid, or that another service already has.</summary>
    public static void Check(IStoreReader state, ServerCallContext call, ServiceSpec spec, Service? stored)
    {
        if (LabelReader.GetLabels(spec.Annotations).ToHashSet().SetEquals(LabelReader.GetLabels(stored?.Spec?.Annotations)))
        {
            return;
        }

        RequireAdministrator(state, call, $"the labels {GatewayLabels.Prefix}* of a service");
        if (!LabelReader.TryRead(new Service { Spec = spec }, out PublishedService? published, out string? problem))
        {
            ControlRules.GatewaySetting.Require(problem is null, $"service {spec.Annotations.Name} cannot be published: {problem}");
            return;
        }

        (string Address, string Service)? taken = GatewayAddresses.FindTaken(state, spec, stored);
        ControlRules.HostTaken.Require(taken is null, taken?.Address, taken?.Service);
        if (published.Certificate is { } name and not GatewayLabels.NoCertificate)
        {
            Secret? secret = HostSecrets.FindOwn(state, name);
            string? host = published.GetHosts().FirstOrDefault(h => HostSecrets.Read(secret, h) is null);
            ControlRules.GatewaySetting.Require(host is null, HostSecrets.DescribeUnusable(secret, name, host ?? ""));
        }
    }

    /// <summary>Checks the label that gives a worker the private keys.</summary>
    public static void Check(IStoreReader state, ServerCallContext call, NodeSpec spec, Node stored)
    {
        if (GatewayLabels.IsAllowedOn(stored.WithSpec(spec)) != GatewayLabels.IsAllowedOn(stored))
        {
            RequireAdministrator(state, call, $"the label {GatewayLabels.NodeLabel} of a node");
        }
    }

    /// <summary>Checks the settings of the authority.</summary>
    public static void Check(IStoreReader state, ServerCallContext call, ClusterSpec spec, Cluster stored)
    {
        var settings = AcmeSettings.Of(spec);
        if (settings != AcmeSettings.Of(stored.Spec))
        {
            RequireAdministrator(state, call, "the authority for host names");
            string? problem = settings.FindProblem();
            ControlRules.GatewaySetting.Require(problem is null, problem);
        }
    }

    /// <summary>Checks a change or the removal of a secret. For the secrets of the managers, both lead to new requests to the authority.</summary>
    public static void Check(IStoreReader state, ServerCallContext call, Secret stored)
    {
        if (stored.Internal)
        {
            RequireAdministrator(state, call, $"the secret {stored.Spec?.Annotations?.Name}");
        }
    }

    /// <summary>Rejects the secrets of the managers. A task or a storage plugin must not receive them.</summary>
    public static void RequireNoKeys(IEnumerable<Secret> secrets)
    {
        Secret? found = secrets.FirstOrDefault(static s => s.Internal);
        ControlRules.SecretInternal.Require(found is null, found?.Spec?.Annotations?.Name);
    }

    /// <summary>Finds the services whose own certificate is in a secret: the latest version, or an earlier version that is still served.</summary>
    public static IEnumerable<Service> FindUsers(IStoreReader state, Secret secret) =>
        state
            .All<Service>()
            .Where(s =>
                LabelValues.Find(s.Spec?.Annotations, GatewayLabels.Certificate) is { } name and not GatewayLabels.NoCertificate
                && (HostSecrets.FindOwn(state, name)?.Id == secret.Id || (!secret.Internal && IsServed(state, s, secret)))
            );

    private static bool IsServed(IStoreReader state, Service service, Secret secret) =>
        LabelReader
            .ReadAll([service])
            .SelectMany(static s => s.GetHosts())
            .Any(host => HostRecords.Read(state.GetByName<Resource>(HostRecords.GetName(host)))?.SecretId == secret.Id);

    // A program on a worker calls with the certificate of its node.
    private static void RequireAdministrator(IStoreReader state, ServerCallContext call, string what)
    {
        ICallerIdentity caller = call.GetCaller();
        ControlRules.GatewayAdministrator.Require(caller.Role == CallerRole.Manager || state.Get<Node>(caller.NodeId) is null, what);
    }
}
