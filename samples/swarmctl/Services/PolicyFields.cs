// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>
/// Builds the <c>inspect</c> output for update, rollback, restart and health check settings, omitting sections that aren't configured.
/// </summary>
internal static class PolicyFields
{
    /// <summary>Adds the settings for an update or a rollback.</summary>
    /// <param name="fields">The field list to add to.</param>
    /// <param name="name">The heading.</param>
    /// <param name="config">The settings, or null to add nothing.</param>
    public static void Add(FieldList fields, string name, UpdateConfig? config)
    {
        if (config is null)
        {
            return;
        }

        fields.AddHeading(name);
        fields.Add(" Parallelism", config.Parallelism == 0 ? "all" : config.Parallelism.ToString(CultureInfo.InvariantCulture));
        fields.Add(" Delay", Format(config.Delay, TimeSpan.Zero));
        fields.Add(" Monitor", Format(config.Monitor, SwarmDefaults.UpdateMonitor));
        fields.Add(" Max Failure Ratio", config.MaxFailureRatio.ToString(CultureInfo.InvariantCulture));
        fields.Add(" On Failure", Wire.Name(config.FailureAction));
        fields.Add(" Order", Wire.Name(config.Order));
    }

    /// <summary>Adds the restart policy.</summary>
    /// <param name="fields">The field list to add to.</param>
    /// <param name="policy">The restart policy, or null to add nothing.</param>
    /// <param name="indent">The indentation for field names.</param>
    public static void Add(FieldList fields, RestartPolicy? policy, string indent)
    {
        if (policy is null)
        {
            return;
        }

        fields.AddHeading(indent + "Restart");
        fields.Add(indent + " Condition", Wire.Name(policy.Condition));
        fields.Add(indent + " Delay", Format(policy.Delay, SwarmDefaults.RestartDelay));
        fields.AddIfSet(indent + " Max Attempts", policy.MaxAttempts == 0 ? "" : policy.MaxAttempts.ToString(CultureInfo.InvariantCulture));
        fields.AddIfSet(indent + " Window", Format(policy.Window));
    }

    /// <summary>Adds a container's health check settings.</summary>
    /// <param name="fields">The field list to add to.</param>
    /// <param name="health">The settings, or null if the image's health check is used.</param>
    /// <param name="indent">The indentation for field names.</param>
    public static void Add(FieldList fields, HealthConfig? health, string indent)
    {
        if (health is null)
        {
            return;
        }

        fields.AddHeading(indent + "Health Check");
        fields.Add(indent + " Command", health.Test.Count == 0 ? "image default" : string.Join(' ', health.Test));
        fields.AddIfSet(indent + " Interval", Format(health.Interval));
        fields.AddIfSet(indent + " Timeout", Format(health.Timeout));
        fields.AddIfSet(indent + " Retries", health.Retries == 0 ? "" : health.Retries.ToString(CultureInfo.InvariantCulture));
        fields.AddIfSet(indent + " Start Period", Format(health.StartPeriod));
        fields.AddIfSet(indent + " Start Interval", Format(health.StartInterval));
    }

    private static string Format(Duration? duration) => duration is null ? "" : Format(duration, TimeSpan.Zero);

    private static string Format(Duration? duration, TimeSpan unset) => GoDuration.Format(duration.OrDefault(unset));
}
