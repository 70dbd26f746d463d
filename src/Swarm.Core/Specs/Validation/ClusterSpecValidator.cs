// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Specs;

/// <summary>Validates cluster specs, without access to the store.</summary>
internal static class ClusterSpecValidator
{
    /// <summary>Rejects a spec that violates a rule.</summary>
    /// <param name="spec">The spec.</param>
    public static void Validate(ClusterSpec? spec)
    {
        SpecRules.SpecPresent.Require(spec is not null, "cluster");
        SpecRules.ClusterCertificateExpiry.Require(
            CommonValidator.ToTimeSpan(spec!.CaConfig?.NodeCertExpiry, "certificate expiry") is not { } expiry
            || expiry >= SwarmDefaults.MinNodeCertificateExpiry);
        SpecRules.ClusterHeartbeat.Require(
            CommonValidator.ToTimeSpan(spec.Dispatcher?.HeartbeatPeriod, "heartbeat period") is not { Ticks: < 0 });
        foreach (ExternalCA authority in spec.CaConfig?.ExternalCas ?? [])
        {
            SpecRules.ClusterExternalCa.Require(
                authority.Protocol == ExternalCA.Types.CAProtocol.Cfssl
                && Uri.TryCreate(authority.Url, UriKind.Absolute, out Uri? address)
                && address.Scheme == Uri.UriSchemeHttps,
                authority.Url);
        }
    }
}
