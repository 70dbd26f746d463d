// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Specs;

/// <summary>
/// Validates specs without a connection to a cluster. Managers use the same validation. They also check the references to other objects,
/// for example whether a port is in use. Thread-safe.
/// </summary>
/// <remarks>Each method throws the error of the first violated rule. <see cref="SpecRules"/> contains all rules.</remarks>
public static class SpecValidator
{
    /// <summary>The size limit for the data of a secret, in bytes: 500 KiB. The data must be smaller.</summary>
    internal const int SecretBytesLimit = 500 * 1024;

    /// <summary>The size limit for the data of a config, in bytes: 1000 KiB. The data must be smaller.</summary>
    internal const int ConfigBytesLimit = 1000 * 1024;

    /// <summary>Validates the spec of a service.</summary>
    /// <param name="spec">The spec.</param>
    /// <param name="acceptNames">
    /// True to accept secrets and configs that have a name but no id. <c>SwarmClient</c> replaces the names by ids. Managers need the ids.
    /// </param>
    /// <exception cref="SwarmException">The spec violates a rule. <see cref="SwarmException.Reason"/> is the id of the rule.</exception>
    public static void Validate(ServiceSpec? spec, bool acceptNames = false) => ServiceSpecValidator.Validate(spec, acceptNames);

    /// <summary>Validates the spec of a secret.</summary>
    /// <param name="spec">The spec.</param>
    /// <exception cref="SwarmException">The spec violates a rule. <see cref="SwarmException.Reason"/> is the id of the rule.</exception>
    public static void Validate(SecretSpec? spec) => DataSpecValidator.Secret(spec);

    /// <summary>Validates the spec of a config.</summary>
    /// <param name="spec">The spec.</param>
    /// <exception cref="SwarmException">The spec violates a rule. <see cref="SwarmException.Reason"/> is the id of the rule.</exception>
    public static void Validate(ConfigSpec? spec) => DataSpecValidator.Config(spec);

    /// <summary>Validates the spec of a network.</summary>
    /// <param name="spec">The spec.</param>
    /// <exception cref="SwarmException">The spec violates a rule. <see cref="SwarmException.Reason"/> is the id of the rule.</exception>
    public static void Validate(NetworkSpec? spec) => NetworkSpecValidator.Validate(spec);

    /// <summary>Validates the spec of a cluster volume.</summary>
    /// <param name="spec">The spec.</param>
    /// <exception cref="SwarmException">The spec violates a rule. <see cref="SwarmException.Reason"/> is the id of the rule.</exception>
    public static void Validate(VolumeSpec? spec) => VolumeSpecValidator.Validate(spec);

    /// <summary>Validates the spec of a node.</summary>
    /// <param name="spec">The spec.</param>
    /// <exception cref="SwarmException">The spec violates a rule. <see cref="SwarmException.Reason"/> is the id of the rule.</exception>
    public static void Validate(NodeSpec? spec) => NodeSpecValidator.Validate(spec);

    /// <summary>Validates the spec of a cluster.</summary>
    /// <param name="spec">The spec.</param>
    /// <exception cref="SwarmException">The spec violates a rule. <see cref="SwarmException.Reason"/> is the id of the rule.</exception>
    public static void Validate(ClusterSpec? spec) => ClusterSpecValidator.Validate(spec);

    /// <summary>
    /// Checks that a service has all values that the templates in its secrets and configs use. Example: a config contains
    /// <c>{{.Service.Labels.tier}}</c>, so the service needs the label <c>tier</c>.
    /// </summary>
    /// <param name="spec">A valid spec.</param>
    /// <param name="secrets">The secrets of the service, by id.</param>
    /// <param name="configs">The configs of the service, by id.</param>
    /// <exception cref="SwarmException">A value is missing. The reason is the id of <see cref="SpecRules.Template"/>.</exception>
    internal static void ValidateTemplates(
        ServiceSpec spec, IReadOnlyDictionary<string, Secret> secrets, IReadOnlyDictionary<string, Config> configs) =>
        TemplateValidator.Data(spec, secrets, configs);
}
