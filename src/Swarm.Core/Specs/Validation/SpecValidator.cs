// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>
/// Validates specs without connecting to a cluster. Managers run the same validation, plus checks that involve other objects, such as port
/// conflicts. Thread-safe.
/// </summary>
/// <remarks>Each method throws on the first violation. See <see cref="SpecRules"/> for the rules.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class SpecValidator
{
    /// <summary>The exclusive size limit for secret data, in bytes (500 KiB).</summary>
    public const int SecretBytesLimit = 500 * 1024;

    /// <summary>The exclusive size limit for config data, in bytes (1000 KiB).</summary>
    internal const int ConfigBytesLimit = 1000 * 1024;

    /// <summary>Validates a service spec.</summary>
    /// <param name="acceptNames">
    /// Whether secrets and configs may be referenced by name alone. Managers require IDs, which <c>SwarmClient</c> resolves from the names.
    /// </param>
    /// <exception cref="SwarmException">The spec violates the rule identified by <see cref="SwarmException.Reason"/>.</exception>
    public static void Validate(ServiceSpec? spec, bool acceptNames = false) => ServiceSpecValidator.Validate(spec, acceptNames);

    /// <summary>Validates a secret spec.</summary>
    /// <exception cref="SwarmException">The spec violates the rule identified by <see cref="SwarmException.Reason"/>.</exception>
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

    /// <summary>Validates a config spec.</summary>
    /// <exception cref="SwarmException">The spec violates the rule identified by <see cref="SwarmException.Reason"/>.</exception>
    public static void Validate(ConfigSpec? spec)
    {
        SpecRules.SpecPresent.Require(spec is not null, "config");
        CommonValidator.SecretName(spec!.Annotations);
        Version(spec.Annotations);
        CommonValidator.Driver(spec.Templating);
        Data(spec.Data, "config", ConfigBytesLimit);
        TemplateValidator.Data(spec.Data, spec.Templating, "config");
    }

    /// <summary>Validates a network spec.</summary>
    /// <exception cref="SwarmException">The spec violates the rule identified by <see cref="SwarmException.Reason"/>.</exception>
    public static void Validate(NetworkSpec? spec) => NetworkSpecValidator.Validate(spec);

    /// <summary>Validates a cluster volume spec.</summary>
    /// <exception cref="SwarmException">The spec violates the rule identified by <see cref="SwarmException.Reason"/>.</exception>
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
        SpecRules.VolumeGroup.Require(spec.Group.Length == 0 || ObjectNaming.IsSecretName(spec.Group), spec.Group);
        CapacityRange size = spec.CapacityRange ?? new CapacityRange();
        bool isRange = size.RequiredBytes >= 0 && (size.LimitBytes == 0 || size.LimitBytes >= size.RequiredBytes);
        SpecRules.VolumeCapacity.Require(isRange, size.RequiredBytes, size.LimitBytes);
        foreach (VolumeSecret secret in spec.Secrets)
        {
            SpecRules.SecretReference.Require(secret.Key.Length > 0, "secret", "no key provided");
            SpecRules.SecretReference.Require(secret.Secret.Length > 0, "secret", "no ID provided");
        }
    }

    /// <summary>Validates a node spec.</summary>
    /// <exception cref="SwarmException">The spec violates the rule identified by <see cref="SwarmException.Reason"/>.</exception>
    public static void Validate(NodeSpec? spec)
    {
        SpecRules.SpecPresent.Require(spec is not null, "node");
        CommonValidator.SpecSize(spec!, "node");
        CommonValidator.Known(spec!.Availability, "availability");
        CommonValidator.Known(spec.DesiredRole, "role");
        CommonValidator.Known(spec.Membership, "membership");
    }

    /// <summary>Validates a cluster spec.</summary>
    /// <exception cref="SwarmException">The spec violates the rule identified by <see cref="SwarmException.Reason"/>.</exception>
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
        foreach (ExternalCA ca in spec.CaConfig?.ExternalCas ?? [])
        {
            SpecRules.ClusterExternalCa.Require(
                ca.Protocol == ExternalCA.Types.CAProtocol.Cfssl
                    && Uri.TryCreate(ca.Url, UriKind.Absolute, out Uri? address)
                    && address.Scheme == Uri.UriSchemeHttps,
                ca.Url
            );
        }
    }

    /// <summary>
    /// Checks that a service provides every value used by its secret and config templates. For example, <c>{{.Service.Labels.tier}}</c>
    /// requires a <c>tier</c> label.
    /// </summary>
    /// <param name="spec">A valid spec.</param>
    /// <param name="secrets">The service's secrets, keyed by ID.</param>
    /// <param name="configs">The service's configs, keyed by ID.</param>
    /// <exception cref="SwarmException">A value is missing, which violates <see cref="SpecRules.Template"/>.</exception>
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
