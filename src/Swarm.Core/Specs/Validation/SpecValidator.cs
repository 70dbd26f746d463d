// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>
/// Validates specs without a connection to a cluster. Managers use the same validation. They also check the references to other objects,
/// for example whether a port is in use. Thread-safe.
/// </summary>
/// <remarks>Each method throws the error of the first violated rule. <see cref="SpecRules"/> contains all rules.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class SpecValidator
{
    /// <summary>The size limit for the data of a secret, in bytes: 500 KiB. The data must be smaller.</summary>
    public const int SecretBytesLimit = 500 * 1024;

    /// <summary>The size limit for the data of a config, in bytes: 1000 KiB. The data must be smaller.</summary>
    internal const int ConfigBytesLimit = 1000 * 1024;

    /// <summary>Validates the spec of a service.</summary>
    /// <param name="acceptNames">
    /// True to accept secrets and configs that have a name but no id. <c>SwarmClient</c> replaces the names by ids. Managers need the ids.
    /// </param>
    /// <exception cref="SwarmException">The spec violates a rule. <see cref="SwarmException.Reason"/> is the id of the rule.</exception>
    public static void Validate(ServiceSpec? spec, bool acceptNames = false) => ServiceSpecValidator.Validate(spec, acceptNames);

    /// <summary>Validates the spec of a secret.</summary>
    /// <exception cref="SwarmException">The spec violates a rule. <see cref="SwarmException.Reason"/> is the id of the rule.</exception>
    public static void Validate(SecretSpec? spec)
    {
        SpecRules.SpecPresent.Require(spec is not null, "secret");
        CommonValidator.SecretName(spec!.Annotations);
        Version(spec.Annotations);
        CommonValidator.Driver(spec.Driver);
        CommonValidator.Driver(spec.Templating);
        if (spec.Driver is { } driver)
        {
            SpecRules.SecretDriverData.Require(spec.Data.IsEmpty, driver.Name);
            SpecRules.TemplatingLanguage.Require(
                spec.Templating is null || spec.Templating.Name == SwarmDefaults.TemplateDriver,
                "secret",
                spec.Templating?.Name
            );
            return;
        }

        Data(spec.Data, "secret", SecretBytesLimit);
        TemplateValidator.Data(spec.Data, spec.Templating, "secret");
    }

    /// <summary>Validates the spec of a config.</summary>
    /// <exception cref="SwarmException">The spec violates a rule. <see cref="SwarmException.Reason"/> is the id of the rule.</exception>
    public static void Validate(ConfigSpec? spec)
    {
        SpecRules.SpecPresent.Require(spec is not null, "config");
        CommonValidator.SecretName(spec!.Annotations);
        Version(spec.Annotations);
        CommonValidator.Driver(spec.Templating);
        Data(spec.Data, "config", ConfigBytesLimit);
        TemplateValidator.Data(spec.Data, spec.Templating, "config");
    }

    /// <summary>Validates the spec of a network.</summary>
    /// <exception cref="SwarmException">The spec violates a rule. <see cref="SwarmException.Reason"/> is the id of the rule.</exception>
    public static void Validate(NetworkSpec? spec) => NetworkSpecValidator.Validate(spec);

    /// <summary>Validates the spec of a cluster volume.</summary>
    /// <exception cref="SwarmException">The spec violates a rule. <see cref="SwarmException.Reason"/> is the id of the rule.</exception>
    public static void Validate(VolumeSpec? spec)
    {
        SpecRules.SpecPresent.Require(spec is not null, "volume");
        CommonValidator.SpecSize(spec!, "volume");
        CommonValidator.SecretName(spec!.Annotations);
        SpecRules.VolumeDriver.Require(spec.Driver is { Name.Length: > 0 });
        SpecRules.VolumeAccess.Require(spec.AccessMode is not null);
        SpecRules.VolumeAccessType.Require(spec.AccessMode!.AccessTypeCase != VolumeAccessMode.AccessTypeOneofCase.None);
        CommonValidator.Known(spec.AccessMode.Scope, "volume scope");
        CommonValidator.Known(spec.AccessMode.Sharing, "volume sharing");
        CommonValidator.Known(spec.Availability, "volume availability");
        SpecRules.VolumeGroup.Require(spec.Group.Length == 0 || SwarmNames.IsSecretName(spec.Group), spec.Group);
        CapacityRange size = spec.CapacityRange ?? new CapacityRange();
        bool isRange = size.RequiredBytes >= 0 && (size.LimitBytes == 0 || size.LimitBytes >= size.RequiredBytes);
        SpecRules.VolumeCapacity.Require(isRange, size.RequiredBytes, size.LimitBytes);
        foreach (VolumeSecret secret in spec.Secrets)
        {
            SpecRules.SecretReference.Require(secret.Key.Length > 0, "secret", "no key provided");
            SpecRules.SecretReference.Require(secret.Secret.Length > 0, "secret", "no ID provided");
        }
    }

    /// <summary>Validates the spec of a node.</summary>
    /// <exception cref="SwarmException">The spec violates a rule. <see cref="SwarmException.Reason"/> is the id of the rule.</exception>
    public static void Validate(NodeSpec? spec)
    {
        SpecRules.SpecPresent.Require(spec is not null, "node");
        CommonValidator.SpecSize(spec!, "node");
        CommonValidator.Known(spec!.Availability, "availability");
        CommonValidator.Known(spec.DesiredRole, "role");
        CommonValidator.Known(spec.Membership, "membership");
    }

    /// <summary>Validates the spec of a cluster.</summary>
    /// <exception cref="SwarmException">The spec violates a rule. <see cref="SwarmException.Reason"/> is the id of the rule.</exception>
    public static void Validate(ClusterSpec? spec)
    {
        SpecRules.SpecPresent.Require(spec is not null, "cluster");
        SpecRules.ClusterCertificateExpiry.Require(
            CommonValidator.ToTimeSpan(spec!.CaConfig?.NodeCertExpiry, "certificate expiry") is not { } expiry
                || expiry >= SwarmDefaults.MinNodeCertificateExpiry
        );
        SpecRules.ClusterHeartbeat.Require(
            CommonValidator.ToTimeSpan(spec.Dispatcher?.HeartbeatPeriod, "heartbeat period") is not { Ticks: < 0 }
        );
        foreach (ExternalCA authority in spec.CaConfig?.ExternalCas ?? [])
        {
            SpecRules.ClusterExternalCa.Require(
                authority.Protocol == ExternalCA.Types.CAProtocol.Cfssl
                    && Uri.TryCreate(authority.Url, UriKind.Absolute, out Uri? address)
                    && address.Scheme == Uri.UriSchemeHttps,
                authority.Url
            );
        }
    }

    /// <summary>
    /// Checks that a service has all values that the templates in its secrets and configs use. Example: a config contains
    /// <c>{{.Service.Labels.tier}}</c>, so the service needs the label <c>tier</c>.
    /// </summary>
    /// <param name="spec">A valid spec.</param>
    /// <param name="secrets">The secrets of the service, by id.</param>
    /// <param name="configs">The configs of the service, by id.</param>
    /// <exception cref="SwarmException">A value is missing. The reason is the id of <see cref="SpecRules.Template"/>.</exception>
    public static void ValidateTemplates(
        ServiceSpec spec,
        IReadOnlyDictionary<string, Secret> secrets,
        IReadOnlyDictionary<string, Config> configs
    ) => TemplateValidator.Data(spec, secrets, configs);

    private static void Version(Annotations annotations) =>
        SpecRules.DataVersionLabels.Require(
            DataVersion.IsValid(annotations),
            annotations.Name,
            DataVersion.NameLabel,
            DataVersion.NumberLabel
        );

    private static void Data(ByteString data, string kind, int limit) =>
        SpecRules.DataSize.Require(data.Length > 0 && data.Length < limit, kind, limit);
}
