// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Testing;

/// <summary>Collects the cases that apply to the target's features.</summary>
internal sealed class CaseList(IExecutorConformanceTarget target)
{
    private readonly List<ConformanceCase> _cases = [];

    public ConformanceFeatures Features =>
        (target.Features & ConformanceFeatures.Exits) == 0 ? target.Features : target.Features | ConformanceFeatures.Completion;

    public IReadOnlyList<ConformanceCase> Cases => _cases;

    public void Add(string name, string description, Func<CaseContext, Task> run) =>
        _cases.Add(new ConformanceCase(target, name, description, run));

    public void Add(ConformanceFeatures needs, string name, string description, Func<CaseContext, Task> run)
    {
        if ((Features & needs) == needs)
        {
            Add(name, description, run);
        }
    }
}
