// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;

namespace Swarm.Runtime;

/// <summary>
/// The result of <c>services.AddSwarmNode(…)</c>. Use it to add executors and to replace parts of the node. This package defines it, so
/// that executor packages can extend it without a reference to managers or agents.
/// </summary>
public interface ISwarmBuilder
{
    /// <summary>The services of the application.</summary>
    IServiceCollection Services { get; }
}
