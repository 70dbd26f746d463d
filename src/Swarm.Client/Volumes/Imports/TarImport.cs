// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using System.Text;
using Swarm.Core;

namespace Swarm.Client;

/// <summary>
/// Checks a tar archive while it is uploaded, and notes where its files are. The node checks it too, but only after the volume's tasks
/// have stopped.
/// </summary>
/// <remarks>
/// <see cref="System.Formats.Tar.TarReader"/> rejects sparse files and changes names that aren't UTF-8, so it can't relay an archive.
/// </remarks>
/// <param name="folder">The folder whose content is imported, or null for the whole archive as it is.</param>
internal sealed class TarImport(string? folder)
{
    // The name of every extended header in a volume's export.
    private const string ExportHeader = "./PaxHeader";

    private readonly string[]? _folder = folder is null ? null : Split(Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(folder)));
    private readonly byte[] _buffer = new byte[128 * 1024];
    private string[]? _commonFolder;

    /// <summary>Gets whether anything is imported, even if only a directory.</summary>
    public bool HasEntries { get; private set; }

    /// <summary>Gets whether anything other than a directory is imported.</summary>
    public bool HasFiles { get; private set; }

    /// <summary>Gets whether the archive lists its own top directory, as <c>tar -C FOLDER .</c> does.</summary>
    public bool HasRoot { get; private set; }

    public bool HasAbsoluteNames { get; private set; }

    /// <summary>Gets whether <see cref="VolumeOperations.ExportAsync"/> wrote the archive.</summary>
    public bool IsExport { get; private set; }

    /// <summary>Gets the names that lead to the deepest folder with all of the archive's files.</summary>
    public string[] CommonFolder => Array.ConvertAll(_commonFolder ?? [], ToText);

    public static string[] Split(string path) => Array.FindAll(path.Split('/'), static name => name is not ("" or "."));

    /// <summary>Reads the archive to upload. Each buffer is valid until the next is read.</summary>
    /// <exception cref="SwarmException">The source is not a complete tar archive (InvalidArgument).</exception>
    public async IAsyncEnumerable<ReadOnlyMemory<byte>> ReadAsync(
        Stream source,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        await using TarInput input = await TarInput.OpenAsync(source, cancellationToken);
        var attributes = new TarAttributes();
        while (await input.ReadHeaderAsync(cancellationToken) is { IsEnd: false } header)
        {
            if (TarAttributes.IsExtension(header))
            {
                byte[] content = attributes.Reserve(header);
                await input.ReadExactlyAsync(content, cancellationToken);
                attributes.Add(header, content);
                IsExport |= header.Path == ExportHeader;
                continue;
            }

            // Links, devices and directories have no content, whatever their size says.
            long left = header.Type is >= '1' and <= '6' ? 0 : TarHeader.Pad(attributes.Size ?? header.Size);
            byte[][] headers = Select(header, attributes);
            attributes = new TarAttributes();
            foreach (byte[] block in headers)
            {
                yield return block;
            }

            bool hasSparseBlock = header.HasSparseBlock;
            while (hasSparseBlock || left > 0)
            {
                Memory<byte> data = _buffer.AsMemory(0, hasSparseBlock ? TarHeader.Length : (int)Math.Min(left, _buffer.Length));
                await input.ReadExactlyAsync(data, cancellationToken);
                left -= hasSparseBlock ? 0 : data.Length;
                hasSparseBlock = hasSparseBlock && _buffer[504] != 0;
                if (headers.Length > 0)
                {
                    yield return data;
                }
            }
        }

        // Ignoring the rest would silently drop the files of a second archive, or those after a block that was wiped.
        long end = input.Position - TarHeader.Length;
        while (await input.ReadAsync(_buffer, cancellationToken) is > 0 and int count)
        {
            SwarmException.Require(
                !_buffer.AsSpan(0, count).ContainsAnyExcept((byte)0),
                $"the archive has data after its end at byte {end}, so nothing was imported. It is corrupt, or has other output appended"
            );
        }

        yield return new byte[2 * TarHeader.Length];
    }

    private static string ToText(string name) => Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(name));

    private static SwarmException Refuse(string path, string why) =>
        new(SwarmErrorCode.InvalidArgument, $"'{UntrustedText.Truncate(ToText(path), 300)}' in the archive {why}");

    // Returns the blocks that precede the entry's content, or none to leave the entry out.
    private byte[][] Select(TarHeader header, TarAttributes attributes)
    {
        // Global attributes and a volume label are not files.
        if (header.Type is 'g' or 'V')
        {
            return [.. attributes.Blocks, header.Block];
        }

        string path = attributes.Path ?? header.Path;
        string[] names = Split(path);
        if (names.Contains(".."))
        {
            throw Refuse(path, "is outside the volume. Create the archive with 'tar -C FOLDER -cf FILE .'");
        }

        if (!"\001234567SD".Contains(header.Type, StringComparison.Ordinal))
        {
            throw Refuse(path, $"has the unknown type {(int)header.Type}");
        }

        bool isDirectory = header.Type is '5' or 'D' || path.EndsWith('/');
        HasRoot |= names.Length == 0;
        HasAbsoluteNames |= path.StartsWith('/');

        // On macOS, tar stores a folder's attributes in a file beside it.
        bool isFile = !isDirectory && names.Length > 0 && !names[^1].StartsWith("._", StringComparison.Ordinal);
        if (isFile)
        {
            _commonFolder ??= names[..^1];
            _commonFolder = _commonFolder[.._commonFolder.CommonPrefixLength(names.AsSpan(..^1))];
        }

        if (_folder is null)
        {
            Count(isFile);
            return [.. attributes.Blocks, header.Block];
        }

        if (!names.StartsWith(_folder) || (names.Length == _folder.Length && !isDirectory))
        {
            return [];
        }

        Count(isFile);
        string[]? target = header.Type == '1' ? Split(attributes.LinkTarget ?? header.LinkTarget) : null;
        if (target is not null && !target.StartsWith(_folder))
        {
            throw Refuse(path, "is a hard link to a file outside the chosen folder. Create an archive of only that folder");
        }

        string renamed = ToRelative(names) + (isDirectory ? "/" : "");
        return [.. attributes.Rename(renamed, target is null ? null : ToRelative(target)), header.Block];
    }

    private void Count(bool isFile)
    {
        HasEntries = true;
        HasFiles |= isFile;
    }

    private string ToRelative(string[] names) => string.Join('/', names[_folder!.Length..].Prepend("."));
}
