// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Aspire;

/// <summary>Options for a local development cluster.</summary>
public sealed class SwarmClusterOptions
{
    /// <summary>Gets or sets the number of workers.</summary>
    /// <value>The default is 2. Must not be negative.</value>
    public int Workers { get; set; } = 2;

    /// <summary>Gets or sets the node executable, as a path or a name to look up on the PATH.</summary>
    /// <value>The default is <c>swarmd</c>.</value>
    public string Program { get; set; } = "swarmd";

    /// <summary>
    /// Gets the executors to enable on the nodes: <c>process</c>, or <c>docker</c>, which requires a local Docker Engine.
    /// </summary>
    /// <value>The default is <c>process</c>.</value>
    public IList<string> Executors { get; } = ["process"];
}
