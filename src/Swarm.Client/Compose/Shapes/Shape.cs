// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Compose;

/// <summary>
/// Checks a value, and brings it into its long form. Compose files have short forms for many values, for example <c>8080:80</c> for a port.
/// After this step, each value has only one form. So files can be merged, and only one form must be converted to a spec.
/// </summary>
/// <param name="node">The value, without variables. It is not null.</param>
/// <param name="scope">The surroundings of the file.</param>
/// <returns>The long form. Null removes the key.</returns>
/// <exception cref="Swarm.Core.SwarmException">The value is not valid. The message starts with its place.</exception>
internal delegate ComposeNode? Shape(ComposeNode node, ComposeScope scope);
