/* Places the loader at 0x60000000. GNU ld and LLD have different options for this, but both read
   this script. */
ENTRY(_start)
SECTIONS
{
    . = 0x60000000;
    /* Pad the code to a page boundary. The linker may place other sections directly after it, and
       their permissions would override those of a shared page. */
    .text : { *(.text .text.*) . = ALIGN(4096); }
    .rodata : { *(.rodata .rodata.*) *(.gcc_except_table .gcc_except_table.*) }
    .eh_frame_hdr : { *(.eh_frame_hdr) }
    .eh_frame : { *(.eh_frame) }
    . = ALIGN(4096);
    .got : { *(.got .got.plt) }
    .data : { *(.data .data.*) }
    .bss : { *(.bss .bss.*) }
}
