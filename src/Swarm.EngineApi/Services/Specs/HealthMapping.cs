// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>Converts health checks. A missing duration and 0 both mean the value of the image.</summary>
internal static class HealthMapping
{
    /// <summary>Converts a health check.</summary>
    public static DockerHealthConfig? ToDocker(HealthConfig? stored) => stored is null ? null : new DockerHealthConfig
    {
        Test = [.. stored.Test],
        Interval = ToNanoseconds(stored.Interval),
        Timeout = ToNanoseconds(stored.Timeout),
        StartPeriod = ToNanoseconds(stored.StartPeriod),
        StartInterval = ToNanoseconds(stored.StartInterval),
        Retries = stored.Retries,
    };

    /// <summary>Converts a health check from a client.</summary>
    public static HealthConfig? ToStored(DockerHealthConfig? sent) => sent is null ? null : new HealthConfig
    {
        Test = { sent.Test ?? [] },
        Interval = ToDuration(sent.Interval),
        Timeout = ToDuration(sent.Timeout),
        StartPeriod = ToDuration(sent.StartPeriod),
        StartInterval = ToDuration(sent.StartInterval),
        Retries = sent.Retries,
    };

    private static long ToNanoseconds(Duration? time) => time is null ? 0 : GoTime.ToNanoseconds(time);

    private static Duration? ToDuration(long nanoseconds) => nanoseconds == 0 ? null : GoTime.FromNanoseconds(nanoseconds);
}
