// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;

namespace Swarm.Manager;

/// <summary>An output of <see cref="VolumesCore"/>. <see cref="VolumeManager"/> executes it, writes the result, and reports the end.</summary>
/// <param name="Action">The call.</param>
/// <param name="Volume">The volume.</param>
/// <param name="PluginNodeId">The id of the node that the plugin uses. Empty if it is unknown.</param>
/// <param name="Secrets">The secrets that the plugin needs.</param>
internal sealed record VolumeCall(
    VolumeAction Action, Volume Volume, string PluginNodeId, IReadOnlyDictionary<string, string> Secrets) : ReactorOutput;
