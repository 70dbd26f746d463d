// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Core;
using Swarm.Raft.Storage;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager.Tests.Keys;

public sealed class ManagerKeysTests
{
    private const string Home = "/state";
    private static readonly UnlockKey A = Key(1);
    private static readonly UnlockKey B = Key(2);
    private readonly SimulatedDisk _disk = new(1);

    [Fact]
    public void Open_EmptyDirectory_MakesAKey_ThatStays()
    {
        using ManagerKeys first = Open();
        using ManagerKeys again = Open();
        Assert.Equal(first.KeyIds, again.KeyIds);
        Assert.Equal((false, false, null, 0UL), (again.IsLocked, again.IsRotating, again.UnlockKey, again.Version));
        byte[] text = Encrypt(first);
        again.Cipher.Decrypt(first.KeyIds[0], text, "x"u8);
        Assert.Equal("text"u8, text.AsSpan(0, 4));
        Assert.Equal([ManagerKeys.FileName], _disk.List(Home));
    }

    [Fact]
    public void Open_Locked_NeedsTheKey_AndSaysSo()
    {
        using (ManagerKeys keys = Open())
        {
            Assert.True(keys.SetUnlockKey(A, 5));
        }

        ManagerLockedException none = Assert.Throws<ManagerLockedException>(() => Open());
        Assert.False(none.IsKeyWrong);
        Assert.Equal(Path.Combine("/state", "manager-keys"), none.File);
        Assert.Contains("--unlock-key", none.Message, StringComparison.Ordinal);
        ManagerLockedException wrong = Assert.Throws<ManagerLockedException>(() => Open(B));
        Assert.True(wrong.IsKeyWrong);
        Assert.Contains("use the previous key", wrong.Message, StringComparison.Ordinal);
        using ManagerKeys opened = Open(A);
        Assert.Equal((true, 5UL, A), (opened.IsLocked, opened.Version, opened.UnlockKey));
        Assert.Throws<ManagerLockedException>(() => ManagerKeys.Inspect(Home, null, _disk));
        Assert.Equal(opened.KeyIds, ManagerKeys.Inspect(Home, A, _disk)!.KeyIds);
    }

    [Fact]
    public void Open_NewDirectoryWithAKey_IsLockedFromTheBeginning()
    {
        Open(A).Dispose();
        Assert.Throws<ManagerLockedException>(() => Open());
    }

    [Fact]
    public void SetUnlockKey_DrawsANewDataKey_OldNewsChangesNothing()
    {
        using ManagerKeys keys = Open();
        uint first = keys.KeyIds[0];
        Assert.True(keys.SetUnlockKey(A, 10));
        Assert.Equal(2, keys.KeyIds.Count);
        Assert.NotEqual(first, keys.KeyIds[0]);
        Assert.Equal(keys.KeyIds[0], keys.Cipher.Encrypt(new byte[100], default));

        Assert.False(keys.SetUnlockKey(A, 11));
        Assert.False(keys.SetUnlockKey(B, 9));
        Assert.False(keys.SetUnlockKey(null, 9));
        Assert.Equal(A, keys.UnlockKey);
        Assert.True(keys.SetUnlockKey(B, 12));
        Assert.Equal(3, keys.KeyIds.Count);

        // Unlocking creates no new data key, because the disk no longer needs protection.
        Assert.True(keys.SetUnlockKey(null, 13));
        Assert.Equal(3, keys.KeyIds.Count);
        Assert.False(Open().IsLocked);
    }

    [Fact]
    public void SetUnlockKey_NoKeyFirst_IsNotLockedByOlderKeys()
    {
        using (ManagerKeys keys = Open())
        {
            Assert.False(keys.SetUnlockKey(null, 30));
        }

        using ManagerKeys later = Open();
        Assert.False(later.SetUnlockKey(A, 10));
        Assert.False(later.IsLocked);
        Assert.True(later.SetUnlockKey(A, 31));
    }

    [Fact]
    public void Retire_ForgetsOnlyWhatIsOlderThanTheOldestInUse()
    {
        using ManagerKeys keys = Open();
        keys.Rotate();
        keys.Rotate();
        keys.Rotate();
        uint[] ids = [.. keys.KeyIds];

        Assert.False(keys.Retire([ids[0], ids[2]]));
        Assert.Equal(ids[..3], keys.KeyIds);
        Assert.False(keys.Cipher.HasKey(ids[3]));
        Assert.True(keys.Cipher.HasKey(ids[1]));
        Assert.True(keys.Retire([ids[0]]));
        Assert.Equal(ids[..1], Open().KeyIds);
    }

    [Fact]
    public void Retire_KeepsTheKeyThatEncryptsThePrivateKey()
    {
        using ManagerKeys keys = Open(A);
        ByteString pem = ByteString.CopyFromUtf8("-----BEGIN PRIVATE KEY-----\n");
        ByteString stored = keys.Protector.Protect(pem);
        keys.Rotate();
        Assert.False(keys.Retire([keys.KeyIds[0]]));
        Assert.Equal(pem, keys.Protector.Unprotect(stored, out bool isCurrent));
        Assert.False(isCurrent);

        stored = keys.Protector.Protect(pem);
        Assert.True(keys.Retire([keys.KeyIds[0]]));
        Assert.Equal(pem, keys.Protector.Unprotect(stored, out isCurrent));
        Assert.True(isCurrent);
    }

    [Fact]
    public void Protector_EncryptsOnlyWhileLocked_AndRejectsChangedKeys()
    {
        using ManagerKeys keys = Open();
        ByteString pem = ByteString.CopyFromUtf8("-----BEGIN PRIVATE KEY-----\n");
        Assert.Equal(pem, keys.Protector.Protect(pem));
        Assert.Equal(pem, keys.Protector.Unprotect(pem, out bool isCurrent));
        Assert.True(isCurrent);
        keys.SetUnlockKey(A, 1);
        keys.Protector.Unprotect(pem, out isCurrent);
        Assert.False(isCurrent);
        ByteString stored = keys.Protector.Protect(pem);
        Assert.True(EncryptedKeyPem.IsEncrypted(stored));
        byte[] payload = EncryptedKeyPem.Read(stored)!;
        for (int i = 0; i < payload.Length; i++)
        {
            byte[] bad = [.. payload];
            bad[i] ^= 1;
            Assert.Throws<SwarmException>(() => keys.Protector.Unprotect(EncryptedKeyPem.Write(bad), out _));
        }
    }

    [Fact]
    public void Rotate_WithoutEnd_IsRejected_LockingIsNot()
    {
        using ManagerKeys keys = Open();
        for (int i = 1; i < 64; i++)
        {
            keys.Rotate();
        }

        Assert.Equal(SwarmErrorCode.ResourceExhausted, Assert.Throws<SwarmException>(keys.Rotate).Code);
        Assert.True(keys.SetUnlockKey(A, 1));
        Assert.Equal(64, Open(A).KeyIds.Count);
    }

    [Fact]
    public void Open_AnyBitChanged_IsRejectedWithWhatToDo()
    {
        Open(A).Dispose();
        int length = _disk.ReadAll("/state/manager-keys").Length;
        for (int at = 0; at < length; at++)
        {
            SimulatedDisk copy = _disk.Copy(1);
            copy.FlipBit("/state/manager-keys", at, at % 8);
            Exception e = Assert.ThrowsAny<Exception>(() => ManagerKeys.Open(Home, A, copy));
            Assert.Contains("backup", Assert.IsType<SwarmException>(e).Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Inspect_ChangesNothing_AndIsReadOnly()
    {
        Assert.Null(ManagerKeys.Inspect(Home, null, _disk));
        Assert.Empty(_disk.List(Home));
        Open().Dispose();
        using ManagerKeys keys = ManagerKeys.Inspect(Home, null, _disk)!;
        Assert.Throws<InvalidOperationException>(keys.Rotate);
        Assert.Throws<InvalidOperationException>(() => keys.SetUnlockKey(A, 1));
        ManagerKeys.Remove(Home, _disk);
        Assert.Empty(_disk.List(Home));
    }

    [Fact]
    public void File_IsReadableByItsOwnerAlone()
    {
        string directory = Directory.CreateTempSubdirectory("swarm-keys-").FullName;
        try
        {
            ManagerKeys.Open(directory, A).Dispose();
            string file = Assert.Single(Directory.GetFiles(directory));
            Assert.True(TestFilePermissions.IsPrivate(file));

            using ManagerKeys again = ManagerKeys.Open(directory, A);
            Assert.True(again.IsLocked);
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    private static UnlockKey Key(byte b) => UnlockKey.FromBytes([.. Enumerable.Repeat(b, 32)]);

    private static byte[] Encrypt(ManagerKeys keys)
    {
        byte[] text = [.. "text"u8, .. new byte[keys.Cipher.Overhead]];
        keys.Cipher.Encrypt(text, "x"u8);
        return text;
    }

    private ManagerKeys Open(UnlockKey? key = null) => ManagerKeys.Open(Home, key, _disk);
}
