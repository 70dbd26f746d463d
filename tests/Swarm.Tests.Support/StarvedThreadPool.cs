// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests;

/// <summary>Blocks the whole thread pool. Use it only in a collection that disables parallelization.</summary>
internal static class StarvedThreadPool
{
    /// <summary>Runs synchronous code on the calling thread while no other pool work can run.</summary>
    public static void Run(Action test)
    {
        ThreadPool.GetMaxThreads(out int max, out int io);
        ThreadPool.GetMinThreads(out int min, out _);
        int limit = Math.Max(min, Environment.ProcessorCount);
        var release = new ManualResetEventSlim();
        Assert.True(ThreadPool.SetMaxThreads(limit, io));
        try
        {
            for (int i = limit + ThreadPool.ThreadCount; i > 0; i--)
            {
                ThreadPool.QueueUserWorkItem(_ => release.Wait());
            }

            bool hasRun = false;
            ThreadPool.QueueUserWorkItem(_ => Volatile.Write(ref hasRun, true));
            test();
            Assert.False(Volatile.Read(ref hasRun), "The thread pool was not blocked.");
        }
        finally
        {
            ThreadPool.SetMaxThreads(max, io);
            release.Set();
        }
    }
}
