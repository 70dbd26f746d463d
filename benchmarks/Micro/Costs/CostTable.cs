// SPDX-License-Identifier: Apache-2.0
namespace Micro.Costs;

/// <summary>Measures control plane costs and prints them as a table.</summary>
internal static class CostTable
{
    private const int LoggedTasks = 10_000;

    private static readonly CostRow[] Rows =
    [
        new("create", "create a service, until all its 10,000 tasks have nodes; per task", 10_000, TaskCosts.Create),
        new("create-large", "the same with 100,000 tasks", 100_000, TaskCosts.Create),
        new("replace", "update a service with 10,000 tasks, until all new tasks have nodes; per task", 10_000, TaskCosts.Replace),
        new("update", "the same, 100 tasks at a time, with the reports of the agents until the new tasks run", 10_000, TaskCosts.Update),
        new("remove", "remove a service with 12,000 tasks, until all its tasks must stop; per task", 12_000, TaskCosts.Remove),
        new("remove-large", "the same with 120,000 tasks", 120_000, TaskCosts.Remove),
        new("delete", "delete the 12,000 tasks of a removed service; per task", 12_000, TaskCosts.Delete),
        new("write", "update one object", 10_000, TaskCosts.Write),
        new("follow", "read and apply a new task on a follower", 10_000, TaskCosts.Follow),
    ];

    /// <summary>Measures and prints the rows with the given keys, or all rows if there are no keys.</summary>
    public static async System.Threading.Tasks.Task PrintAsync(IReadOnlyCollection<string> keys)
    {
        Console.WriteLine("| work | µs | allocated kB |\n|---|---|---|");
        foreach (CostRow row in Rows.Where(r => IsSelected(r.Key)))
        {
            Print(row.Work, row.Run());
        }

        if (IsSelected("log"))
        {
            Console.WriteLine($"| a new task in the log: {TaskCosts.LogBytesPerTask(LoggedTasks):N0} bytes | | |");
        }

        foreach (int others in IsSelected("others") ? OtherTasks.Counts : [])
        {
            Print($"create a service with one task beside {others:N0} other tasks, until the task has a node", OtherTasks.Measure(others));
        }

        if (IsSelected("bulk"))
        {
            Cost cost = await BulkWrites.MeasureAsync();
            Print($"create objects in bulk on three managers with disks: {1_000_000 / cost.Microseconds:N0} per second", cost);
        }

        bool IsSelected(string key) => keys.Count == 0 || keys.Contains(key);
    }

    private static void Print(string work, Cost cost) => Console.WriteLine($"| {work} | {cost.Microseconds:N1} | {cost.Bytes / 1000:N1} |");
}
