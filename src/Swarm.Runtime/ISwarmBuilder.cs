// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;

namespace Swarm.Runtime;

/// <summary>
/// A builder for adding executors and replacing node components, returned by <c>services.AddSwarmNode(…)</c>. It is defined here so that
/// executor packages can extend it without referencing the manager or agent.
/// </summary>
public interface ISwarmBuilder
{
    /// <summary>Gets the application's service collection.</summary>
    IServiceCollection Services { get; }
}
