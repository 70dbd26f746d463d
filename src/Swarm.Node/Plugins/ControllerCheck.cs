// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>Shows a mistake in a controller of the application when the host starts. The leader creates it much later.</summary>
internal sealed class ControllerCheck(IServiceProvider services) : HostFeature
{
    internal override void Validate() => ManagerExtensions.CheckControllers(services);
}
