// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Core.Internal;
using Enum = System.Enum;

namespace Swarm.Core;

/// <summary>Validates values common to several kinds of spec: names, drivers, durations and enums.</summary>
internal static class CommonValidator
{
    // google.protobuf.Duration covers about ±10,000 years.
    private const long MaxDurationSeconds = 315_576_000_000;

    private const int NanosPerSecond = 1_000_000_000;

    // A log entry is limited to 1 MiB, and an update writes the old and new specs plus up to three tasks that each embed a copy.
    private const int MaxSpecBytes = 256 * 1024;

    /// <summary>Rejects a spec that is too large for a log entry.</summary>
    /// <param name="kind">The object kind to use in the error message.</param>
    public static void SpecSize(IMessage spec, string kind)
    {
        int size = spec.CalculateSize();
        SpecRules.SpecSize.Require(size <= MaxSpecBytes, kind, size, MaxSpecBytes);
    }

    /// <summary>Validates a service or network name.</summary>
    public static void ServiceName(Annotations? annotations)
    {
        string name = annotations?.Name ?? "";
        SpecRules.NamePresent.Require(name.Length > 0);
        SpecRules.NameLength.Require(name.Length <= ObjectNaming.MaxServiceName);
        SpecRules.NameForm.Require(ObjectNaming.IsServiceName(name));
    }

    /// <summary>Validates a secret or config name.</summary>
    public static void SecretName(Annotations? annotations)
    {
        string name = annotations?.Name ?? "";
        SpecRules.NamePresent.Require(name.Length > 0);
        SpecRules.SecretNameForm.Require(ObjectNaming.IsSecretName(name));
    }

    /// <summary>Rejects a driver without a name.</summary>
    public static void Driver(Driver? driver) => SpecRules.DriverName.Require(driver is null || driver.Name.Length > 0);

    /// <summary>Validates a duration and converts it to a <c>TimeSpan</c>.</summary>
    /// <param name="duration">The duration, or null.</param>
    /// <param name="what">The field name to use in the error message.</param>
    /// <returns>The duration, or null if it is not set.</returns>
    public static TimeSpan? ToTimeSpan(Duration? duration, string what)
    {
        if (duration is null)
        {
            return null;
        }

        bool inRange =
            duration.Seconds is >= -MaxDurationSeconds and <= MaxDurationSeconds
            && duration.Nanos is > -NanosPerSecond and < NanosPerSecond
            && Math.Sign(duration.Seconds) * Math.Sign(duration.Nanos) >= 0;
        SpecRules.DurationForm.Require(inRange, what);
        return duration.ToTimeSpan();
    }

    /// <summary>Rejects an undefined enum value.</summary>
    /// <param name="what">The field name to use in the error message.</param>
    public static void Known<T>(T value, string what)
        where T : struct, Enum => SpecRules.EnumValue.Require(Enum.IsDefined(value), what, value);
}
