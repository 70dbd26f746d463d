// SPDX-License-Identifier: Apache-2.0
using Swarm.Scheduler;

namespace Swarm.EngineApi;

/// <summary>Options for exposing multiple Docker Engines as one. Do not modify them after the host has started.</summary>
public sealed class StandaloneSwarmOptions
{
    /// <summary>Gets the addresses of the engines, for example <c>tcp://node1:2375</c> or <c>unix:///var/run/docker.sock</c>.</summary>
    /// <value>At least one address is required. Each engine must have a unique host name.</value>
    public IList<Uri> Engines { get; } = [];

    /// <summary>Gets or sets the directory containing <c>ca.pem</c>, <c>cert.pem</c> and <c>key.pem</c> for engines that use TLS.</summary>
    /// <value>The default is null, in which case TLS is used only if the <c>DOCKER_TLS_VERIFY</c> environment variable is set.</value>
    public string? CertificateDirectory { get; set; }

    /// <summary>Gets or sets the strategy for choosing an engine for each new container.</summary>
    /// <value>The default is <see cref="PlacementStrategy.Spread"/>.</value>
    public PlacementStrategy Strategy { get; set; }

    /// <summary>Gets or sets the placement plugins. The same plugins work for containers and services.</summary>
    public PlacementOptions Placement { get; set; } = new();

    /// <summary>Gets or sets the interval between engine health checks.</summary>
    /// <value>Must be positive. The default is 10 seconds.</value>
    internal TimeSpan CheckInterval { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>Gets or sets how long to wait for an engine to answer a health check or list request.</summary>
    /// <value>Must be positive. The default is 10 seconds.</value>
    internal TimeSpan ResponseTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Gets or sets the initial delay before reconnecting to an unreachable engine. The delay doubles with each attempt, up to
    /// <see cref="CheckInterval"/>.
    /// </summary>
    /// <value>Must be positive. The default is 2 seconds.</value>
    internal TimeSpan RetryDelay { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>Returns the first validation error, or null if the options are valid.</summary>
    internal string? FindError()
    {
        if (Engines.Count == 0)
        {
            return "no Docker Engines are configured. Set -H tcp://node1:2375,tcp://node2:2375 (in C#: StandaloneSwarmOptions.Engines).";
        }

        foreach (Uri engine in Engines)
        {
            if (!engine.IsAbsoluteUri || engine.Scheme is not ("unix" or "tcp" or "http" or "https"))
            {
                return $"a Docker Engine address must be tcp://HOST:PORT or unix:///PATH, not {engine.OriginalString}.";
            }
        }

        if (Engines.GroupBy(static e => e.OriginalString).FirstOrDefault(static g => g.Count() > 1) is { } twice)
        {
            return $"the address {twice.Key} is listed twice.";
        }

        if (CheckInterval <= TimeSpan.Zero || ResponseTimeout <= TimeSpan.Zero || RetryDelay <= TimeSpan.Zero)
        {
            return "CheckInterval, ResponseTimeout and RetryDelay must be greater than zero.";
        }

        return null;
    }
}
