// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests;

/// <summary>
/// Sets the trait <c>Level</c> of tests. The attribute of a method wins over that of its class, and that one wins over that of the assembly.
/// Without any of them, a test is <see cref="TestLevel.Fast"/>.
/// </summary>
[AttributeUsage(AttributeTargets.Assembly | AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class LevelAttribute(TestLevel level) : Attribute
{
    public TestLevel Level => level;

    /// <summary>Gets or sets whether these tests also run on Windows and macOS. By default, the levels smoke and long need Linux.</summary>
    public bool IsPortable { get; set; }
}
