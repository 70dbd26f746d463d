// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Guest;

/// <summary>Captures, restores and measures a set of files, with the guest's own permissions. README.md describes the format.</summary>
internal sealed class ArchiveOperations(Freezer freezer)
{
    public static IEnumerable<Pause> Measure(FileSetSpec spec, Channel channel)
    {
        using var set = new FileSet(spec);
        var known = new FileIndex();
        foreach (Pause pause in known.Receive(new ChannelInput(channel), spec))
        {
            yield return pause;
        }

        long bytes = 0;
        HashSet<(long, long)> linked = [];
        foreach (SetItem item in set.Walk())
        {
            bool mayRepeat = item.Status is { Kind: not EntryKind.Directory, Links: > 1 };
            if (!known.Contains(FileIndex.GetKey(item)) && (!mayRepeat || linked.Add((item.Status.Device, item.Status.Inode))))
            {
                bytes += item.Status.AllocatedBytes;
            }

            if (EventLoop.ShouldYield())
            {
                yield return default;
            }
        }

        channel.Result = new Writer().Add(bytes);
    }

    public static IEnumerable<Pause> Index(FileSetSpec spec, Channel channel)
    {
        using var set = new FileSet(spec);
        var index = new IndexWriter(channel, spec);
        foreach (SetItem item in set.Walk())
        {
            _ = index.Add(item);
            while (!index.IsReady || EventLoop.ShouldYield())
            {
                yield return default;
            }
        }

        foreach (Pause pause in index.Complete())
        {
            yield return pause;
        }
    }

    /// <param name="isIncremental">Whether the index is an earlier capture's. If that is of no use, nothing is sent.</param>
    public IEnumerable<Pause> Capture(FileSetSpec spec, bool isIncremental, Channel channel)
    {
        var known = new FileIndex();
        return known.Receive(new ChannelInput(channel), spec).Concat(CaptureIfUsable());

        IEnumerable<Pause> CaptureIfUsable()
        {
            bool isUsable = !isIncremental || !known.IsEmpty;
            channel.Result = new Writer().Add(isUsable);
            foreach (Pause pause in isUsable ? freezer.Freeze(CaptureFrozen()) : [])
            {
                yield return pause;
            }
        }

        IEnumerable<Pause> CaptureFrozen()
        {
            using var set = new FileSet(spec);

            // Writing to a mapped page changes its file's time only if the page is clean.
            IEnumerable<Pause> sync = freezer.MayHaveMappedFiles() ? Sync(set) : [];
            foreach (Pause pause in sync.Concat(new Capture(set, known, channel).Run(isComplete: !isIncremental)))
            {
                yield return pause;
            }
        }
    }

    /// <summary>Freezes the programs until the node sends a frame, so that it can capture their named volumes from another container.</summary>
    /// <param name="spec">The named volumes.</param>
    public IEnumerable<Pause> Freeze(FileSetSpec spec, Channel channel)
    {
        return freezer.Hold(Wait());

        IEnumerable<Pause> Wait()
        {
            // The other container can't see whether files are mapped.
            using var set = new FileSet(spec);
            foreach (Pause pause in freezer.MayHaveMappedFiles() ? Sync(set) : [])
            {
                yield return pause;
            }

            channel.Send(FrameKind.Accepted);
            while (!channel.TryTake(out _))
            {
                yield return default;
            }
        }
    }

    public IEnumerable<Pause> Restore(FileSetSpec spec, DiskGuard disks, Channel channel)
    {
        return freezer.Freeze(Write().Concat(Index(spec, channel)));

        IEnumerable<Pause> Write()
        {
            using var set = new FileSet(spec);
            foreach (Pause pause in disks.Limit(Extract(set), replacesFiles: !set.IsWorkspace).Concat(Sync(set)))
            {
                yield return pause;
            }
        }

        IEnumerable<Pause> Extract(FileSet set)
        {
            ChannelInput? input = null;
            while (input is null || input.HasSuccessor)
            {
                bool startsEmpty = input is null && !set.IsWorkspace;
                input = new ChannelInput(channel);
                using var extraction = new Extraction(set, input);
                foreach (Pause pause in extraction.Run(startsEmpty))
                {
                    yield return pause;
                }
            }
        }
    }

    private static IEnumerable<Pause> Sync(FileSet set) => set.Roots.SelectMany(static root => BackgroundSync.Run(root.Directory));
}
