// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>Validates custom controllers at host startup, since the leader may not create them until much later.</summary>
internal sealed class ControllerValidator(IServiceProvider services) : HostFeature
{
    internal override void Validate() => ManagerExtensions.CheckControllers(services);
}
