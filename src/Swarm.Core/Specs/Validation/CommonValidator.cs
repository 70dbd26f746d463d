// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Core.Internal;
using Enum = System.Enum;

namespace Swarm.Core;

/// <summary>Validates values that specs of several kinds contain: names, drivers, durations and enum values.</summary>
internal static class CommonValidator
{
    // The range of google.protobuf.Duration is about 10,000 years in both directions.
    private const long MaxDurationSeconds = 315_576_000_000;

    private const int NanosPerSecond = 1_000_000_000;

    // A log entry has at most 1 MiB. An update writes the old and the new spec, and up to three tasks that contain a copy of the spec.
    private const int MaxSpecBytes = 256 * 1024;

    /// <summary>Rejects a spec that is too large for a log entry.</summary>
    /// <param name="kind">The kind of the object, for the error message.</param>
    public static void SpecSize(IMessage spec, string kind)
    {
        int size = spec.CalculateSize();
        SpecRules.SpecSize.Require(size <= MaxSpecBytes, kind, size, MaxSpecBytes);
    }

    /// <summary>Rejects an invalid name of a service or network.</summary>
    public static void ServiceName(Annotations? annotations)
    {
        string name = annotations?.Name ?? "";
        SpecRules.NamePresent.Require(name.Length > 0);
        SpecRules.NameLength.Require(name.Length <= SwarmNames.MaxServiceName);
        SpecRules.NameForm.Require(SwarmNames.IsServiceName(name));
    }

    /// <summary>Rejects an invalid name of a secret or config.</summary>
    public static void SecretName(Annotations? annotations)
    {
        string name = annotations?.Name ?? "";
        SpecRules.NamePresent.Require(name.Length > 0);
        SpecRules.SecretNameForm.Require(SwarmNames.IsSecretName(name));
    }

    /// <summary>Rejects a driver without a name.</summary>
    public static void Driver(Driver? driver) => SpecRules.DriverName.Require(driver is null || driver.Name.Length > 0);

    /// <summary>Rejects an invalid duration.</summary>
    /// <param name="duration">The duration, or null.</param>
    /// <param name="what">The name of the value, for the error message.</param>
    /// <returns>The duration. Null if it is not set.</returns>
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

    /// <summary>Rejects a number that is not a value of its enum.</summary>
    /// <param name="what">The name of the value, for the error message.</param>
    public static void Known<T>(T value, string what)
        where T : struct, Enum => SpecRules.EnumValue.Require(Enum.IsDefined(value), what, value);
}
