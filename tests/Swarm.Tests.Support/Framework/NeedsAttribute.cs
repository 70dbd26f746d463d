// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests;

/// <summary>
/// Declares test prerequisites. If one is missing, the test is skipped with an explanation. Method, class and assembly attributes are
/// combined. Fast tests may require only <see cref="TestMachine.Linux"/>.
/// </summary>
/// <param name="needs"><see cref="TestMachine"/> constants, executable names or absolute file paths.</param>
[AttributeUsage(AttributeTargets.Assembly | AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class NeedsAttribute(params string[] needs) : Attribute
{
    public IReadOnlyList<string> Needs => needs;
}
