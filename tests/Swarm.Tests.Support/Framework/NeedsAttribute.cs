// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests;

/// <summary>
/// Names what tests need. If this machine lacks one of these things, they are skipped with the reason. The needs of the method, the class
/// and the assembly add up. A test of the fast level can only need <see cref="TestMachine.Linux"/>.
/// </summary>
/// <param name="needs">Constants of <see cref="TestMachine"/>, names of programs, and complete paths of files.</param>
[AttributeUsage(AttributeTargets.Assembly | AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class NeedsAttribute(params string[] needs) : Attribute
{
    public IReadOnlyList<string> Needs => needs;
}
