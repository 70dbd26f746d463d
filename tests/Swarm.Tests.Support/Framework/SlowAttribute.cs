// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests;

/// <summary>
/// Leaves a CPU-heavy test out of the quick run (see <see cref="TestSeeds.IsQuickRun"/>). It still belongs to the fast suite, so
/// <c>dotnet test</c> and IDEs run it, as does CI for most projects. A method's attribute overrides its class's.
/// </summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class SlowAttribute : Attribute
{
    /// <summary>Gets or sets whether the quick run still executes the first row of a theory.</summary>
    public bool KeepFirstRow { get; set; }
}
