// SPDX-License-Identifier: Apache-2.0
using System.Globalization;

namespace Swarm.Testing;

/// <summary>Cases that call the methods of a task controller in every allowed order, in every phase of a task.</summary>
internal static class OrderCases
{
    public static void AddTo(CaseList cases)
    {
        List<CallerAction[]> walks = CallOrderCoverage.CreateSequences((cases.Features & ConformanceFeatures.Adoption) != 0);
        for (int at = 0; at < walks.Count; at++)
        {
            CallerAction[] walk = walks[at];
            cases.Add(
                string.Create(CultureInfo.InvariantCulture, $"Order_{at + 1:00}"),
                $"The calls complete as the contract requires: {string.Join(", ", walk.Select(ActionSequence.Name))}.",
                bench => new ActionSequence(bench).RunAsync(walk)
            );
        }
    }
}
