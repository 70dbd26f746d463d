// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests;

/// <summary>
/// Assigns tests to a suite through the <c>Level</c> trait. A method's attribute overrides its class's, which overrides the assembly's. The
/// default is <see cref="TestLevel.Fast"/>.
/// </summary>
[AttributeUsage(AttributeTargets.Assembly | AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class LevelAttribute(TestLevel level) : Attribute
{
    public TestLevel Level => level;

    /// <summary>Gets or sets whether these tests also run on Windows and macOS. By default, smoke and long tests require Linux.</summary>
    public bool IsPortable { get; set; }
}
