// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Text;

namespace Swarm.Install.Tests;

/// <summary>Feeds the output of all the shop's containers to a journal. Not thread-safe.</summary>
/// <param name="folder">The folder in which the kubelet stores container logs.</param>
/// <param name="journal">Receives the lines. Each container is a host.</param>
internal sealed class PodOutput(string folder, ShopJournal journal) : IDisposable
{
    // The kubelet deletes a log file along with its pod, but an open file stays readable.
    private readonly Dictionary<string, Container> _containers = [];

    /// <summary>Gets all lines that are not about tenants or emails.</summary>
    public List<string> Log { get; } = [];

    /// <summary>Gets the number of running tenants.</summary>
    public int Tenants => _containers.Values.Sum(container => journal.CountTenants(container.Host));

    public void Read()
    {
        try
        {
            foreach (string file in Directory.GetFiles(folder, "*.log", SearchOption.AllDirectories).Except(_containers.Keys))
            {
                var stream = new FileStream(file, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
                _containers[file] = new Container(_containers.Count, file.Split('_')[^2], new StreamReader(stream));
            }
        }
        catch (Exception e) when (e is DirectoryNotFoundException or FileNotFoundException)
        {
            // A pod was just deleted. The next call picks up the remaining files.
        }

        foreach (Container container in _containers.Values)
        {
            string[] lines = container.Rest.Append(container.File.ReadToEnd()).ToString().Split('\n');
            container.Rest.Clear().Append(lines[^1]);
            foreach (string[] fields in lines[..^1].Select(static line => line.Split(' ', 4)))
            {
                journal.OnLine(container.Host, fields[3]);
                if (fields[3].Split(' ')[0] is not ("start" or "stop" or "mail"))
                {
                    Log.Add($"{fields[0][11..23]} {container.Pod}: {fields[3]}");
                }
            }
        }
    }

    /// <summary>Records that a pod's current process was killed.</summary>
    public void OnKilled(string pod)
    {
        long time = Stopwatch.GetTimestamp();
        Read();
        foreach (Container container in _containers.Values.Where(container => container.Pod == pod))
        {
            journal.OnExit(container.Host, time);
        }
    }

    public void Dispose()
    {
        foreach (Container container in _containers.Values)
        {
            container.File.Dispose();
        }
    }

    private sealed record Container(int Host, string Pod, StreamReader File)
    {
        public StringBuilder Rest { get; } = new();
    }
}
