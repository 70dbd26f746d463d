// SPDX-License-Identifier: Apache-2.0
using Swarm.Scheduler;

namespace Swarm.EngineApi;

/// <summary>Options for several Docker Engines that look like one. Do not change them after the start of the host.</summary>
public sealed class StandaloneSwarmOptions
{
    /// <summary>Gets the addresses of the engines, for example <c>tcp://node1:2375</c> or <c>unix:///var/run/docker.sock</c>.</summary>
    /// <value>At least one. Each engine must have its own host name.</value>
    public IList<Uri> Engines { get; } = [];

    /// <summary>
    /// Gets or sets the directory with the certificates for engines that use TLS: <c>ca.pem</c>, <c>cert.pem</c> and <c>key.pem</c>.
    /// </summary>
    /// <value>Default null: TLS is used only if the variable <c>DOCKER_TLS_VERIFY</c> is set.</value>
    public string? CertificateDirectory { get; set; }

    /// <summary>Gets or sets how the engine of a new container is selected.</summary>
    /// <value>Default: <see cref="PlacementStrategy.Spread"/>.</value>
    public PlacementStrategy Strategy { get; set; }

    /// <summary>Gets or sets the placement plugins. They are the same as for services.</summary>
    public PlacementOptions Placement { get; set; } = new();

    /// <summary>Gets or sets the time between two checks of an engine.</summary>
    /// <value>More than zero. Default: 10 seconds.</value>
    public TimeSpan CheckInterval { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>Gets or sets the maximum time until an engine responds to a check or a list request.</summary>
    /// <value>More than zero. Default: 10 seconds.</value>
    public TimeSpan ResponseTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Gets or sets the time before a new attempt to connect to an engine that is gone. It doubles with each attempt, up to
    /// <see cref="CheckInterval"/>.
    /// </summary>
    /// <value>More than zero. Default: 2 seconds.</value>
    public TimeSpan RetryDelay { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>Finds the first error in the options. Null if there is none.</summary>
    internal string? FindError()
    {
        if (Engines.Count == 0)
        {
            return "there are no Docker Engines. Set -H tcp://node1:2375,tcp://node2:2375 (in C#: StandaloneSwarmOptions.Engines).";
        }

        foreach (Uri engine in Engines)
        {
            if (!engine.IsAbsoluteUri || engine.Scheme is not ("unix" or "tcp" or "http" or "https"))
            {
                return $"the address of a Docker Engine must be tcp://HOST:PORT or unix:///PATH, not {engine.OriginalString}.";
            }
        }

        if (Engines.GroupBy(static e => e.OriginalString).FirstOrDefault(static g => g.Count() > 1) is { } twice)
        {
            return $"the address {twice.Key} is listed twice.";
        }

        if (CheckInterval <= TimeSpan.Zero || ResponseTimeout <= TimeSpan.Zero || RetryDelay <= TimeSpan.Zero)
        {
            return "CheckInterval, ResponseTimeout and RetryDelay must be more than zero.";
        }

        return null;
    }
}
